<?php

// Runs Laravel's real schedule:run command without a full application.

namespace App;

use Illuminate\Console\OutputStyle;
use Illuminate\Console\Scheduling\{Schedule, ScheduleRunCommand};
use Illuminate\Console\View\Components\Factory as Components;
use Illuminate\Container\Container;
use Illuminate\Contracts\Cache\Factory;
use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Events\Dispatcher;
use Symfony\Component\Console\Input\ArrayInput;
use Symfony\Component\Console\Output\NullOutput;

/** Calls $define with a new schedule and the arguments, then runs the tasks that are due. */
function runScheduler(string $define, mixed ...$arguments): void
{
    Container::getInstance()->instance(Factory::class, new class implements Factory {
        public function store($name = null)
        {
            return Container::getInstance()->make('cache');
        }
    });
    $schedule = new Schedule('UTC');
    ("App\\$define")($schedule, ...$arguments);

    $command = new ScheduleRunCommand();
    $output = new OutputStyle(new ArrayInput([]), new NullOutput());
    (function () use ($output) { // Artisan would set these before it calls handle().
        $this->input = new ArrayInput([], $this->getDefinition());
        $this->output = $output;
        $this->components = new Components($output);
    })->call($command);
    $command->setLaravel(new class extends Container {
        public function isDownForMaintenance(): bool
        {
            return false;
        }

        public function environment(): string
        {
            return 'production';
        }
    });
    $cache = Container::getInstance()->make('cache');
    $command->handle($schedule, new Dispatcher(), $cache, new class implements ExceptionHandler {
        public function report(\Throwable $error)
        {
            throw $error;
        }

        public function shouldReport(\Throwable $error)
        {
            return true;
        }

        public function render($request, \Throwable $error)
        {
            throw $error;
        }

        public function renderForConsole($output, \Throwable $error)
        {
            throw $error;
        }
    });
}
