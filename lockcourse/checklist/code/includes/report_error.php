<?php

function reportError(string $message, \Throwable $error): void
{
    // if laravel
    report(new \RuntimeException("$message {$error->getMessage()}", previous: $error));
    // elif symfony
    trigger_error("$message $error", E_USER_WARNING); // Symfony logs it, or throws in debug mode.
    // else
    error_log("$message $error");
    // endif
}
