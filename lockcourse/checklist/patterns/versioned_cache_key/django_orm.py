from django.core.cache import cache

from .models import Article

CACHE_SECONDS = 3600


def article_page(article_id, render):
    """`render` is your function that loads the data and builds the value."""
    version = Article.objects.values_list("cache_version", flat=True).get(pk=article_id)
    key = f"article:{article_id}:{version}"
    return cache.get_or_set(key, lambda: render(article_id), CACHE_SECONDS)


def rename_article(article_id, title):
    article = Article.objects.get(pk=article_id)
    article.title = title
    # Unlike update(), this also sets a new version.
    article.save(update_fields=["title"])  # Add any auto_now field.
