<?php

use PHPUnit\Framework\TestCase;

final class VoucherRaceTest extends TestCase
{
    public function testVoucherIsRedeemedOnce(): void
    {
        $this->assertHolds(['POST /vouchers/redeem code=XMAS', '--as', 'A=1', '--as', 'B=2']);
    }

    private function assertHolds(array $arguments): void
    {
        // Inherit nothing else: phpunit.xml turns off the sessions, locks and queues to be checked.
        $env = ['PATH' => getenv('PATH'), 'HOME' => getenv('HOME')];
        $env += ['CACHE_STORE' => 'redis'];
        $command = ['locklab', 'explore', ...$arguments];
        $output = [1 => ['pipe', 'w'], 2 => ['redirect', 1]];
        $process = proc_open($command, $output, $pipes, dirname(__DIR__), $env);
        $report = stream_get_contents($pipes[1]);
        match (proc_close($process)) {
            0 => $this->addToAssertionCount(1),
            1 => $this->fail("Lock Lab found a race condition.\n$report"),
            2 => $this->fail("Lock Lab reached no verdict.\n$report"),
            default => throw new \RuntimeException("Lock Lab could not run.\n$report"),
        };
    }
}
