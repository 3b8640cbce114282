<?php

// Symfony's own mailer, bus, HTTP client and error handler. Only the transports are replaced.

use Symfony\Component\{ErrorHandler, HttpClient, Mailer, Messenger, Mime};

foreach (['ErrorHandler', 'HttpClient', 'Mailer', 'Messenger'] as $component) {
    require_once "Symfony/Component/$component/autoload.php";
}
require_once 'GuzzleHttp/autoload.php';

function connectTo(\Closure $receiver): void
{
    $GLOBALS['receiver'] = $receiver;
    $handler = new ErrorHandler\ErrorHandler();
    $handler->setDefaultLogger($GLOBALS['log'] = new ErrorHandler\BufferingLogger());
    $handler->throwAt(0, true); // As FrameworkBundle does outside debug mode.
    set_error_handler($handler->handleError(...), E_ALL & ~E_USER_DEPRECATED & ~E_DEPRECATED);
}

function deliver(): void
{
    $GLOBALS['receiver']() || throw new \RuntimeException('The receiver is down.');
}

function reported(): array
{
    return array_column($GLOBALS['log']->cleanLogs(), 1);
}

function mail()
{
    $mailer = new Mailer\Mailer(new class extends Mailer\Transport\AbstractTransport {
        protected function doSend(Mailer\SentMessage $message): void
        {
            deliver();
        }

        public function __toString(): string
        {
            return 'test';
        }
    });
    $email = (new Mime\Email())->from('shop@example.test')->to('ana@example.test');
    return $mailer->send($email->text('Thank you.'));
}

function job()
{
    $handlers = new Messenger\Handler\HandlersLocator(['*' => [deliver(...)]]);
    $bus = new Messenger\MessageBus([new Messenger\Middleware\HandleMessageMiddleware($handlers)]);
    return $bus->dispatch(new \stdClass());
}

function http()
{
    $status = $GLOBALS['receiver']() ? 202 : 503;
    $response = new HttpClient\Response\MockResponse('{}', ['http_code' => $status]);
    return (new HttpClient\MockHttpClient($response))->request('POST', 'http://127.0.0.1/ship');
}

function guzzle()
{
    $response = new \GuzzleHttp\Psr7\Response($GLOBALS['receiver']() ? 202 : 503);
    $client = new \GuzzleHttp\Client(['handler' => new \GuzzleHttp\Handler\MockHandler([$response])]);
    return $client->post('http://127.0.0.1/ship');
}

function body()
{
    return http()->getContent(false);
}

function status()
{
    return http()->getStatusCode();
}
