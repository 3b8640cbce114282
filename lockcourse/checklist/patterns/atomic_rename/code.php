<?php

require_once __DIR__ . '/../../code/includes/replace_file.php';
