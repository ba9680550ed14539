<?php

// Limits each visitor's address, with the extension phpredis: php -S 127.0.0.1:8000 index.php

declare(strict_types=1);

// Behind a proxy, REMOTE_ADDR is the proxy's: use the address that it reports.
function visitor(): string
{
    $address = $_SERVER['REMOTE_ADDR'] ?? '';
    $bytes = inet_pton($address);
    if ($bytes === false) {
        return '-';
    }
    if (strlen($bytes) === 4 || str_starts_with($bytes, str_repeat("\0", 10) . "\xff\xff")) {
        return inet_ntop(substr($bytes, -4));
    }
    return inet_ntop(str_pad(substr($bytes, 0, 8), 16, "\0")) . '/64'; // one visitor has a whole IPv6 network
}

// Ends the request with 429 if the limit refuses it. Call it before any output.
function rate_limit(string $limit, string $key): void
{
    $redis = new Redis();
    try {
        // A node, or a load balancer before the nodes. The timeouts are for connecting and for reading.
        $redis->pconnect('127.0.0.1', 7421, 0.1, 'brigade', 0, 0.1);
        [$admitted, , $retryAfterMs] = $redis->rawCommand('BRIGADE.ACQUIRE', $limit, 'KEY', $key)
            ?: throw new RedisException((string) $redis->getLastError());
    } catch (RedisException $error) {
        error_log("request not limited: {$error->getMessage()}");
        return; // fails open
    }
    if ($admitted === 0) {
        http_response_code(429);
        if ($retryAfterMs >= 0) { // else no wait helps
            header('Retry-After: ' . max(1, (int) ceil($retryAfterMs / 1000)));
        }
        exit("too many requests\n");
    }
}

rate_limit('visitors', visitor());
echo "hello\n";
