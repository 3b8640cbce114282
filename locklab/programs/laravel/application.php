<?php
// Returns the application in the folder LABKIT_LARAVEL, as its front controller would create it.
chdir(getenv('LABKIT_LARAVEL'));
require is_file('bootstrap/autoload.php') ? './bootstrap/autoload.php' : './vendor/autoload.php';
return require './bootstrap/app.php';
