<?php

namespace App\Jobs;

use App\Models\Article;
use DateTimeInterface;
use Illuminate\Bus\Queueable;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Foundation\Bus\Dispatchable;
use Illuminate\Queue\InteractsWithQueue;
use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Http;

class IndexArticles implements ShouldQueue
{
    use Dispatchable, InteractsWithQueue, Queueable;

    public $timeout = 3600;

    public $maxExceptions = 3;

    public $backoff = 60;

    public function __construct()
    {
        $this->onConnection('redis-long');
    }

    public function retryUntil(): DateTimeInterface
    {
        return now()->addHours(3);
    }

    public function handle(): void
    {
        $lock = Cache::store('redis')->lock('index-articles', 60);
        if (! $lock->get()) {
            $this->release(60);

            return;
        }

        try {
            foreach (Article::where('indexed', false)->lazyById() as $article) {
                $this->index($article);
            }
        } finally {
            $lock->release();
        }
    }

    private function index(Article $article): void
    {
        $url = config('services.search.url')."/articles/{$article->id}";
        Http::timeout(5)->put($url, $article->only('title', 'body'))->throw();
        $article->timestamps = false;
        $article->update(['indexed' => true]);
        sleep(20); // The search service allows three calls a minute.
    }
}
