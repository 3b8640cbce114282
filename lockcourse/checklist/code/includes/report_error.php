<?php

function reportError(string $message, \Throwable $error): void
{
    // if symfony
    trigger_error("$message $error", E_USER_WARNING); // Symfony logs it, or throws in debug mode.
    // else
    error_log("$message $error");
    // endif
}
