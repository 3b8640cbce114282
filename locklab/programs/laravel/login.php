<?php
// A front controller that logs the user ?id= in, for the route at ?method= and ?path=. That route's
// middleware decides whether the client gets a session or a Sanctum token. The response is JSON,
// with either the "headers" and the CSRF "token" for later requests, or a "problem".
// Without an ID, the client is a guest, who gets a session only if the route needs a CSRF token.
namespace LockLab;

use Illuminate\Auth\Middleware\Authenticate;
use Illuminate\Contracts\Http\Kernel;
use Illuminate\Foundation\Http\Middleware\PreventRequestForgery;
use Illuminate\Foundation\Http\Middleware\VerifyCsrfToken;
use Illuminate\Http\Request;
use Illuminate\Pipeline\Pipeline;
use Illuminate\Session\Middleware\AuthenticateSession;
use Illuminate\Session\Middleware\StartSession;
use Laravel\Sanctum\Http\Middleware\EnsureFrontendRequestsAreStateful;
use Symfony\Component\HttpKernel\Exception\HttpException;

/** Return the middleware of the route to be checked, as in "App\Http\Middleware\Authenticate:web". */
function middlewareOfRoute(Request $request): array
{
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

/** Return the middleware of this class that has no parameters. */
function subclassesOf(string $class, array $middleware): array
{
    return array_filter($middleware, fn ($entry) => is_string($entry) && is_a($entry, $class, true));
}

function needsCsrfToken(Request $request, array $middleware): bool
{
    $base = class_exists(PreventRequestForgery::class) ? PreventRequestForgery::class : VerifyCsrfToken::class;
    foreach (subclassesOf($base, $middleware) as $class) {
        if (!(fn () => $this->inExceptArray($request))->call(app($class))) { // A webhook has no session.
            return true;
        }
    }
    return false;
}

/**
 * Let AuthenticateSession store the password's hash, as it does on the first page after a login.
 * Otherwise the checked request would change its session. The key and the format depend on the
 * versions of Laravel and Sanctum, so the route's own middleware has to do it.
 */
function authenticateSession(string $routeGuard, array $middleware): void
{
    $isStateful = parametersOf(EnsureFrontendRequestsAreStateful::class, $middleware) !== null;
    $pipes = [
        $isStateful ? config('sanctum.middleware.authenticate_session') : null,
        function ($request, $next) use ($routeGuard) { // This is what Authenticate would do here.
            auth()->shouldUse($routeGuard);
            return $next($request);
        },
        ...subclassesOf(AuthenticateSession::class, $middleware),
    ];
    app(Pipeline::class)->send(request())->through(array_filter($pipes))->then(fn () => response(''));
}

function noSuchUser(string $id, string $guard): array
{
    return ['problem' => "the guard \"$guard\" has no user with the ID $id. Create that user in the "
        . 'seeder, or use an ID that it creates'];
}

function withSession(string $id, string $guard, callable $afterLogin, array $headers = []): array
{
    if (in_array($driver = config('session.driver'), ['array', 'apc', 'cookie'])) {
        return ['problem' => "SESSION_DRIVER is $driver, so Lock Lab cannot see the session. Set "
            . 'SESSION_DRIVER=database or SESSION_DRIVER=redis'];
    }
    if (!auth($guard)->loginUsingId($id)) {
        return noSuchUser($id, $guard);
    }
    $afterLogin();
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
    if ($id === '') {
        return [['web'], fn () => ['headers' => (object) [], 'token' => csrf_token()]];
    }
    $guards = parametersOf(Authenticate::class, $middleware) ?: [config('auth.defaults.guard')];
    foreach ($guards as $guard) {
        $driver = config("auth.guards.$guard.driver");
        $afterLogin = fn () => authenticateSession($guard, $middleware);
        if ($driver === 'session') {
            return [['web'], fn () => withSession($id, $guard, $afterLogin)];
        }
        if ($driver !== 'sanctum') {
            continue;
        }
        // Sanctum accepts a session on a web route, and from the origin of the application's frontend.
        $sessionGuard = collect(config('sanctum.guard', 'web'))->first() ?? 'web';
        $frontend = collect(config('sanctum.stateful'))->map(fn ($host) => trim($host))->filter()->first();
        if (parametersOf(StartSession::class, $middleware) !== null) {
            return [['web'], fn () => withSession($id, $sessionGuard, $afterLogin)];
        }
        if ($frontend && parametersOf(EnsureFrontendRequestsAreStateful::class, $middleware) !== null) {
            return [['web'], fn () => withSession($id, $sessionGuard, $afterLogin, ['Origin' => "http://$frontend"])];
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
// It has a domain, because Laravel 13 tries such routes first.
$app->booting(function () use ($app, $request, &$route, &$logIn) {
    $route = $app['router']->domain($request->getHost())->get($request->path(), function () use (&$logIn) {
        return response()->json($logIn());
    });
});
$kernel->bootstrap();
$id = $request->query('id', '');
$checked = Request::create($request->root() . $request->query('path'), $request->query('method'));
if ($id === '' && !needsCsrfToken($checked, middlewareOfRoute($checked))) {
    return; // No middleware has run, so nothing has changed.
}
[$middleware, $logIn] = chooseLogin($id, middlewareOfRoute($checked));
$route->middleware($middleware);
$kernel->terminate($request, $kernel->handle($request)->send());
