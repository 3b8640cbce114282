<?php
// A front controller that logs the user ?id= in, for the route at ?method= and ?path=. That route's
// middleware decides whether the client gets a session or a Sanctum token. The response is JSON,
// with either the "headers" and the CSRF "token" for later requests, or a "problem".
namespace LockLab;

use Illuminate\Auth\Middleware\Authenticate;
use Illuminate\Contracts\Http\Kernel;
use Illuminate\Http\Request;
use Illuminate\Session\Middleware\StartSession;
use Laravel\Sanctum\Http\Middleware\EnsureFrontendRequestsAreStateful;
use Symfony\Component\HttpKernel\Exception\HttpException;

/** Return the middleware of the route to be checked, as in "App\Http\Middleware\Authenticate:web". */
function middlewareOfRoute(Request $login): array
{
    $request = Request::create($login->root() . $login->query('path'), $login->query('method'));
    try {
        return app('router')->gatherRouteMiddleware(app('router')->getRoutes()->match($request));
    } catch (HttpException $noRoute) {
        return []; // The check itself explains a wrong path or method.
    }
}

/** Return the parameters of the first middleware of this class, or null if there is none. */
function parametersOf(string $class, array $middleware): ?array
{
    foreach (array_filter($middleware, 'is_string') as $entry) {
        [$name, $parameters] = explode(':', $entry, 2) + [1 => ''];
        if (is_a($name, $class, true)) {
            return array_filter(explode(',', $parameters));
        }
    }
    return null;
}

function noSuchUser(string $id, string $guard): array
{
    return ['problem' => "the guard \"$guard\" has no user with the ID $id. Create that user in the "
        . 'seeder, or use an ID that it creates'];
}

function withSession(string $id, string $guard, array $headers): array
{
    if (in_array($driver = config('session.driver'), ['array', 'apc', 'cookie'])) {
        return ['problem' => "SESSION_DRIVER is $driver, so Lock Lab cannot see the session. Set "
            . 'SESSION_DRIVER=database or SESSION_DRIVER=redis'];
    }
    if (!auth($guard)->loginUsingId($id)) {
        return noSuchUser($id, $guard);
    }
    return ['headers' => (object) $headers, 'token' => csrf_token()];
}

function withToken(string $id, string $guard, string $sessionGuard): array
{
    $provider = config("auth.guards.$guard.provider") ?? config("auth.guards.$sessionGuard.provider");
    if (!$user = auth()->createUserProvider($provider)->retrieveById($id)) {
        return noSuchUser($id, $guard);
    }
    if (!method_exists($user, 'createToken')) {
        return ['problem' => 'the route needs a Sanctum token, but ' . get_class($user) . ' cannot have '
            . 'one. Add the trait HasApiTokens to that class'];
    }
    $token = $user->createToken('Lock Lab')->plainTextToken;
    return ['headers' => ['Authorization' => "Bearer $token"], 'token' => ''];
}

/** Return the middleware that the login needs, and the function that performs it. */
function chooseLogin(string $id, array $middleware): array
{
    $guards = parametersOf(Authenticate::class, $middleware) ?: [config('auth.defaults.guard')];
    foreach ($guards as $guard) {
        $driver = config("auth.guards.$guard.driver");
        if ($driver === 'session') {
            return [['web'], fn () => withSession($id, $guard, [])];
        }
        if ($driver !== 'sanctum') {
            continue;
        }
        // Sanctum accepts a session on a web route, and from the origin of the application's frontend.
        $sessionGuard = collect(config('sanctum.guard', 'web'))->first() ?? 'web';
        $frontend = collect(config('sanctum.stateful'))->map(fn ($host) => trim($host))->filter()->first();
        if (parametersOf(StartSession::class, $middleware) !== null) {
            return [['web'], fn () => withSession($id, $sessionGuard, [])];
        }
        if ($frontend && parametersOf(EnsureFrontendRequestsAreStateful::class, $middleware) !== null) {
            return [['web'], fn () => withSession($id, $sessionGuard, ['Origin' => "http://$frontend"])];
        }
        return [[], fn () => withToken($id, $guard, $sessionGuard)];
    }
    return [[], fn () => ['problem' => "the route's guard \"$guard\" is neither a session guard nor "
        . "Sanctum's. Log in with --before instead, or add the header 'Authorization:Bearer TOKEN' "
        . 'to the request']];
}

$app = require __DIR__ . '/application.php';
$request = Request::capture();
$app->instance('request', $request);
$kernel = $app->make(Kernel::class);

// The route is added before the application's own, so that a catch-all route cannot hide it.
$app->booting(function () use ($app, $request, &$route, &$logIn) {
    $route = $app['router']->get($request->path(), function () use (&$logIn) {
        return response()->json($logIn());
    });
});
$kernel->bootstrap();
[$middleware, $logIn] = chooseLogin($request->query('id'), middlewareOfRoute($request));
$route->middleware($middleware);
$kernel->terminate($request, $kernel->handle($request)->send());
