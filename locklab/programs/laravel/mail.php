<?php
// Makes every mailer of $app append its emails to the file LABKIT_MAIL_LOG instead of sending them.
// Only the transport is replaced, so the application's listeners can still change or cancel an
// email, and MessageSent follows as usual.
namespace LockLab;

use Illuminate\Mail\Events\MessageSending;
use Illuminate\Mail\Mailer;
use Illuminate\Mail\Transport\LogTransport;
use Psr\Log\AbstractLogger;
use Swift_Mailer;

$app['events']->listen(MessageSending::class, static function (MessageSending $event): void {
    $logger = new class extends AbstractLogger {
        public $email;
        public $whenLogged;

        /** Append the email in the form that engine/model/emails.py recognizes. */
        public function log($level, $message, array $context = []): void
        {
            $headers = $this->email->getSubject() ? '' : "Subject: (no subject)\n";
            if ($this->email->getBcc() && !preg_match('/^Bcc: /m', $message)) {
                $headers .= trim($this->email->getHeaders()->get('Bcc')->toString()) . "\n";
            }
            $rule = str_repeat('-', 79);
            file_put_contents(getenv('LABKIT_MAIL_LOG'), "$headers$message\n$rule\n", FILE_APPEND);
            ($this->whenLogged)();
        }
    };
    $logger->email = $event->message;

    // The event does not name its mailer, which the application may have built itself.
    foreach (debug_backtrace(DEBUG_BACKTRACE_PROVIDE_OBJECT | DEBUG_BACKTRACE_IGNORE_ARGS) as $frame) {
        if (!($mailer = $frame['object'] ?? null) instanceof Mailer) {
            continue;
        }
        $isSwift = method_exists($mailer, 'setSwiftMailer'); // before Laravel 9
        $replace = [$mailer, $isSwift ? 'setSwiftMailer' : 'setSymfonyTransport'];
        $own = $isSwift ? $mailer->getSwiftMailer() : $mailer->getSymfonyTransport();
        $replace($isSwift ? new Swift_Mailer(new LogTransport($logger)) : new LogTransport($logger));
        // The application may go on to use its transport, for example to close the connection.
        $logger->whenLogged = static function () use ($replace, $own): void {
            $replace($own);
        };
        return;
    }
});
