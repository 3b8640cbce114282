"""The oauth-refresh pull request keeps each rotated refresh token, or fails with an exception."""

from tests.lockcourse.checklist.pull_requests.application import Application, on_each

URLS = {"TOKEN_URL": "http://login.test", "CRM_URL": "http://crm.test"}
#: A provider that accepts each refresh token once. `$alter` can change or disturb its answer.
PROVIDER = r"""
    use App\Models\Account;

    [$issued, $revoked, $alter] = [1, null, fn (array $tokens) => $tokens];
    Http::fake(function ($request) use (&$issued, &$revoked, &$alter) {
        if (str_contains($request->url(), 'crm.test')) {
            $isRevoked = $request->hasHeader('Authorization', "Bearer $revoked");

            return Http::response([], $isRevoked ? 401 : 200);
        }
        if ($request['refresh_token'] !== "refresh-$issued") {
            return Http::response(['error' => 'invalid_grant'], 400);
        }
        $issued++;
        $tokens = ['access_token' => "access-$issued", 'refresh_token' => "refresh-$issued"];

        return Http::response($alter($tokens + ['expires_in' => '3600']));
    });
    $account = Account::find(1);
    $stored = fn () => Account::find(1)->refresh_token;
    $expire = fn ($time = null) => DB::table('accounts')->update(['expires_at' => $time]);
"""


@on_each()
def test_the_rotated_token_is_kept(database, tmp_path):
    script = r"""
        Illuminate\Support\Carbon::setTestNow('2030-01-01');
        same(true, (bool) thrown(fn () => DB::transaction(fn () => $account->token())));
        same(1, $issued, 'It must refuse a transaction before it spends the token.');

        Account::saving(fn () => false);
        Account::saved(fn () => throw new RuntimeException('A listener failed.'));
        same(['access-2', 'access-2'], [$account->token(), $account->token()]);
        same('refresh-2', Crypt::decryptString(DB::table('accounts')->value('refresh_token')));
        same('2030-01-01 01:00:00', (string) $account->fresh()->expires_at);
        same(2030, $account->fresh()->updated_at->year);

        $revoked = 'access-2';
        same([200, 'refresh-3'], [status('POST', '/api/accounts/1/sync'), $stored()]);
        same('access-3', $account->token(rejected: 'access-2'), 'It was already replaced.');

        $expire(null);
        same('access-4', $account->token());
        $expire(now()->addSeconds(59));
        same('access-5', $account->token());

        // OAuth lets the provider omit the expiry, and keep the refresh token.
        foreach ([[], ['refresh_token' => '']] as $rest) {
            $expire();
            $alter = fn () => ['access_token' => 'short'] + $rest;
            same(['short', 'refresh-5'], [$account->token(), $stored()]);
            same('2030-01-01 00:05:00', (string) $account->fresh()->expires_at);
            $issued = 5;
        }
        $expire();
        foreach (['Not JSON', ['error' => 'busy'], ['access_token' => '']] as $answer) {
            $alter = fn () => $answer;
            $error = thrown($account->token(...));
            same('The provider returned no access token.', $error?->getMessage());
            same(['short', 'refresh-5'], [$account->fresh()->access_token, $stored()]);
            $issued = 5;
        }

        $alter = fn (array $tokens) => $tokens;
        app()->instance('env', 'testing');
        same('access-6', DB::transaction(fn () => $account->token()), 'As with RefreshDatabase.');

        $account->deleteQuietly();
        $expire();
        same([true, 6], [(bool) thrown($account->token(...)), $issued]);
    """
    Application(tmp_path, "oauth-refresh").run(PROVIDER + script, database, URLS)


@on_each("mysql", "postgresql")
def test_a_dropped_connection_loses_the_token_only_during_the_refresh(database, tmp_path):
    script = r"""
        disconnectWhileIdle();
        same(['access-2', 'refresh-2'], [$account->token(), $stored()]);

        $expire();
        $alter = fn (array $tokens) => tap($tokens, fn () => disconnectWhileIdle());
        same(true, thrown($account->token(...)) instanceof PDOException);
        same('refresh-2', $stored());
        same(true, str_contains(thrown($account->token(...))->getMessage(), 'invalid_grant'));
    """
    Application(tmp_path, "oauth-refresh").run(PROVIDER + script, database, URLS)
