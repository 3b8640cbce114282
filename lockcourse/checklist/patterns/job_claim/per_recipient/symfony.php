<?php

use Doctrine\ORM\EntityManagerInterface;
use Psr\Log\LoggerInterface;
use Symfony\Component\Mailer\Transport\TransportInterface;
use Symfony\Component\Mime\Email;

// Seconds from each attempt to the next: 7 in 26 hours. Keep timeouts well below 600.
const DELAYS = [600, 1800, 5400, 16200, 36000, 36000, 0];

/** Call this for each user, with an occasion such as 'reminder:2026-03-01'. */
function queueReminder(EntityManagerInterface $em, string $occasion, int $userId): void
{
    $em->getConnection()->executeStatement( // A repeat adds nothing.
        'INSERT INTO mailings (occasion, recipient_id) VALUES (?, ?)' .
        // if mysql mariadb
        ' ON DUPLICATE KEY UPDATE occasion = occasion',
        // else
        ' ON CONFLICT DO NOTHING',
        // endif
        [$occasion, $userId],
    );
}

/**
 * Run this every minute. It gives up after a day, so alert on rows that stay unsent.
 * It takes the transport, because MailerInterface may only queue the email.
 */
function sendMailings(
    EntityManagerInterface $em, TransportInterface $mailer, LoggerInterface $logger,
    string $prefix,
): void {
    $db = $em->getConnection();
    if ($db->isTransactionActive()) { // The claim must be committed before the call.
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $due = $db->fetchAllNumeric(
        'SELECT occasion, recipient_id, failures FROM mailings
         WHERE sent_at IS NULL AND occasion LIKE ? AND claimed_until <= ? AND failures < ?',
        ["$prefix%", time(), count(DELAYS)],
    );
    foreach ($due as [$occasion, $userId, $failures]) {
        $key = ['occasion' => $occasion, 'recipient_id' => $userId];
        $claimed = $db->update( // Counts as a failure in advance, in case of a crash.
            'mailings',
            ['failures' => $failures + 1, 'claimed_until' => time() + DELAYS[$failures]],
            $key + ['failures' => $failures, 'sent_at' => null],
        );
        if ($claimed === 0) {
            continue; // Another run has it.
        }
        try {
            // If the reminder has been deleted or cancelled, skip the rest of this try block.
            // Choose the message by $occasion. Send it last, because an error repeats it.
            // End an HTTP call with ->getContent(), which throws if it failed.
            $address = $db->fetchOne('SELECT email FROM users WHERE id = ?', [$userId])
                ?: throw new \RuntimeException('No such user.');
            $email = (new Email())->from('shop@example.com')->to($address);
            $mailer->send($email->subject('Reminder')->text('See you soon.'));
        } catch (\Throwable $error) {
            $logger->error('A mailing failed.', $key + ['exception' => $error]);
            continue;
        }
        $db->update('mailings', ['sent_at' => time()], $key);
    }
}
