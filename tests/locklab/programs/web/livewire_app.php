<?php
// An imitation of the protocol of Livewire 3 and 4, around a voucher in Redis. docs/facts.toml lists
// the behaviour that it reproduces. A page's ?v= selects how it announces the address for updates.

const UPDATE_PATH = '/livewire-5e1f0c2a/update';

function respond(int $status, string $text): never
{
    http_response_code($status);
    exit($text);
}

function snapshot(array $data, array $memo): string
{
    $signed = ['data' => $data, 'memo' => $memo];
    return json_encode($signed + ['checksum' => hash_hmac('sha256', json_encode($signed), 'key')]);
}

function mount(string $name, array $data, bool $isLazy = false): string
{
    $memo = ['id' => bin2hex(random_bytes(10)), 'name' => $name, 'errors' => []];
    $loader = $isLazy ? 'x-intersect="$wire.__lazyLoad(&#039;e30=&#039;)"' : '';
    $snapshot = snapshot($data, $memo + ($isLazy ? ['lazyLoaded' => false] : []));
    return '<div wire:snapshot="' . htmlspecialchars($snapshot) . "\" $loader></div>";
}

function page(): string
{
    setcookie('token', $token = $_COOKIE['token'] ?? bin2hex(random_bytes(20)), path: '/');
    $script = match ($_GET['v'] ?? '4') {
        '3' => "<script data-csrf='$token' data-update-uri='" . UPDATE_PATH . "'></script>",
        '4' => "<script data-csrf='$token' data-update-uri='http://localhost" . UPDATE_PATH . "'></script>",
        'bundled' => '<script>window.livewireScriptConfig = '
            . json_encode(['csrf' => $token, 'uri' => UPDATE_PATH]) . ';</script>',
        'none' => '',
    };
    $row = fn (int $key) => mount('row', ['product' => [null, ['key' => $key, 's' => 'mdl']]]);
    return mount('shop.gift-form', ['form' => [['code' => ''], ['s' => 'form']]])
        . $row(7) . $row(8) . mount('panel', [], isLazy: true) . $script;
}

/** Run a method, and return its effects. Validation errors go into the memo. */
function call(string $method, array $parameters, array &$data, array &$memo): array
{
    $redis = new Redis();
    $redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
    switch ($method) {
        case '__lazyLoad':
            $memo['lazyLoaded'] = $parameters === ['e30='];
            return ['html' => '<div>' . mount('child', []) . '</div>'];
        case 'pick':
            $data['form'][0]['code'] = $parameters[0];
            return [];
        case 'peek':
            return ['html' => '<div>' . ($redis->get('open') ?: 'We are closed.') . '</div>'];
        case 'add':
            $redis->incrBy('cart:' . ($data['product'][1]['key'] ?? $memo['name']), $parameters[0]);
            return [];
        case 'claim':
        case 'claimAtomically':
            if (!$code = $data['form'][0]['code']) {
                $memo['errors'] = ['form.code' => ['The code field is required.']];
            } elseif (!($method === 'claim' ? $redis->get($code) : $redis->del($code))) {
                $memo['errors'] = ['form.code' => ['That gift is gone.']];
            } else {
                $redis->del($code);
                return ['redirect' => 'http://localhost/thanks'];
            }
            return ['html' => "<div wire:id='{$memo['id']}'>{$memo['errors']['form.code'][0]}</div>"];
    }
    respond(419, 'Page Expired'); // Livewire 3 answers 500.
}

function update(array $request): array
{
    ['snapshot' => $snapshot, 'updates' => $updates, 'calls' => [$call]] = $request['components'][0];
    ['data' => $data, 'memo' => $memo] = json_decode($snapshot, true);
    $isUnloaded = !($memo['lazyLoaded'] ?? true) && $call['method'] !== '__lazyLoad';
    if ($request['_token'] !== $_COOKIE['token'] || snapshot($data, $memo) !== $snapshot || $isUnloaded) {
        respond(419, 'Page Expired');
    }
    foreach ($updates as $path => $value) {
        [$property, $key] = explode('.', $path);
        $data[$property][0][$key] = $value;
    }
    $effects = ['returns' => [null]] + call($call['method'], $call['params'], $data, $memo);
    return ['components' => [['snapshot' => snapshot($data, $memo), 'effects' => $effects]], 'assets' => []];
}

$isUpdate = isset($_SERVER['HTTP_X_LIVEWIRE']) && $_SERVER['CONTENT_TYPE'] === 'application/json';
echo match (strtok($_SERVER['REQUEST_URI'], '?')) {
    '/gifts' => page(),
    '/account' => header('Location: /login'),
    '/checkout' => header('Location: /gifts'),
    '/login' => '<input type="password" name="password">',
    UPDATE_PATH => $isUpdate ? json_encode(update(json_decode(file_get_contents('php://input'), true))) : respond(404, ''),
    default => respond(404, 'Not Found'),
};
