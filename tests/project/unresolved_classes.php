<?php

// Reads a JSON map of names to PHP code. For each, prints the class names that would not resolve
// if the code were pasted into a namespace.

function unresolvedClasses(string $code): array
{
    $tokens = array_values(array_filter(PhpToken::tokenize($code), fn ($t) => !$t->isIgnorable()));
    preg_match_all('/^use [^;]*;|\b(?:class|interface|enum) \w+/m', $code, $declarations);
    $declared = preg_split('/\W+/', implode(' ', $declarations[0]));
    $notClassAfter = [T_OBJECT_OPERATOR, T_NULLSAFE_OBJECT_OPERATOR, T_DOUBLE_COLON, T_FUNCTION];
    $unresolved = [];
    $isInCatch = false;
    foreach ($tokens as $index => $token) {
        $isInCatch = $token->is(T_CATCH) || ($isInCatch && !$token->is(')'));
        [$before, $after] = [$tokens[$index - 1] ?? $token, $tokens[$index + 1] ?? $token];
        $name = $token->text;
        if (!$token->is(T_STRING) || $before->is($notClassAfter) || in_array($name, $declared)) {
            continue;
        }
        $isClass = $isInCatch || $before->is([T_NEW, T_INSTANCEOF, T_EXTENDS])
            || $after->is([T_DOUBLE_COLON, T_VARIABLE]) || class_exists($name, false);
        if ($isClass && ctype_upper($name[0])) {
            $unresolved[] = $name;
        }
    }
    return array_values(array_unique($unresolved));
}

echo json_encode(array_map(unresolvedClasses(...), json_decode(stream_get_contents(STDIN), true)));
