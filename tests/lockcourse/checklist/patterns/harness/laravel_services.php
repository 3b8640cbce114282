<?php

// Laravel's own HTTP client and mailer. Only their transports lead to the scenario's service.

namespace Harness;

use Illuminate\{Filesystem, View};
use Illuminate\Http\Client\Request;
use Illuminate\Mail\MailManager;
use Illuminate\Support\Facades\{Http, Mail};
use Symfony\Component\Mailer;

require_once 'GuzzleHttp/autoload.php'; // Debian's Laravel 10 does not load it.

final class ServiceTransport extends Mailer\Transport\AbstractTransport
{
    protected function doSend(Mailer\SentMessage $message): void
    {
        $to = $message->getEnvelope()->getRecipients()[0]->getAddress();
        [$status] = request('receive', $to, '', $message->getOriginalMessage()->getHtmlBody());
        throw_if($status !== 200, Mailer\Exception\TransportException::class, 'Mail refused.');
    }

    public function __toString(): string
    {
        return 'service';
    }
}

$app = app();
$app->instance(\Illuminate\Contracts\Container\Container::class, $app);
$app->alias('events', \Illuminate\Contracts\Events\Dispatcher::class);
$app->alias('mail.manager', \Illuminate\Contracts\Mail\Factory::class);
$finder = new View\FileViewFinder(new Filesystem\Filesystem(), []);
$app->instance('view', new View\Factory(new View\Engines\EngineResolver(), $finder, $app['events']));
$app->instance('mail.manager', new MailManager($app));
config([
    'mail.default' => 'service',
    'mail.mailers.service.transport' => 'service',
    'mail.from' => ['address' => 'shop@example.test', 'name' => 'Shop'],
    'services.provider.url' => 'https://provider.example.test',
]);
Mail::extend('service', fn () => new ServiceTransport());
Http::fake(function (Request $request) {
    $key = $request->header('Idempotency-Key')[0] ?? '';
    [$status, $body] = request('receive', $request->url(), $key, $request->body());
    return Http::response($body, $status);
});

// As on a disk of a new application, a failed deletion returns false instead of throwing.
$app->bind('filesystem', function () {
    $adapter = new class extends \League\Flysystem\Local\LocalFilesystemAdapter {
        public function __construct()
        {
        }

        public function delete(string $path): void
        {
            if (request('receive', $path, '', '')[0] !== 200) {
                throw \League\Flysystem\UnableToDeleteFile::atLocation($path);
            }
        }
    };
    return new Filesystem\FilesystemAdapter(new \League\Flysystem\Filesystem($adapter), $adapter);
});

// Every mailable that a listing names is the reader's own.
spl_autoload_register(function (string $class): void {
    if (str_starts_with($class, 'App\\Mail\\')) {
        $name = class_basename($class);
        eval("namespace App\\Mail; class $name extends \\Illuminate\\Mail\\Mailable {
            protected \$html = '$name';
        }");
    }
});
