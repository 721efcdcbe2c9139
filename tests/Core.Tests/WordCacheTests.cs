using MiniMilvus.Core.Texts;

namespace MiniMilvus.Core.Tests;

public sealed class WordCacheTests
{
    [Fact]
    public void Equal_definitions_share_their_entries()
    {
        var calls = 0;
        for (var i = 0; i < 1000; i++)
        {
            var cache = new WordCache(new string('d', 10), word => [$"{word}{++calls}"]);
            Assert.StartsWith("word", Assert.Single(cache.TokensOf("a word.", 2, 4)), StringComparison.Ordinal);
        }

        Assert.InRange(calls, 2, 10); // Tests in other classes can evict the word.
    }

    [Fact]
    public void Concurrent_analyzers_get_their_own_tokens_while_they_evict_each_other()
    {
        string[] definitions = [.. Enumerable.Range(0, 400).Select(i => $"{i}".PadRight(i, '.'))];
        Parallel.ForEach(definitions, definition =>
        {
            var suffix = definition.TrimEnd('.');
            var cache = new WordCache(definition, word => [word, suffix]);
            for (var i = 0; i < 1500; i++)
            {
                var word = $"{i % 500}".PadLeft(i % 25, 'w');
                Assert.True(cache.TokensOf(word, 0, word.Length).SequenceEqual([word, suffix]));
            }
        });
    }

    [Theory]
    [InlineData(33, 1, 1)]
    [InlineData(1, 5, 1)]
    [InlineData(1, 1, 49)]
    public void Large_entries_are_not_kept(int wordLength, int tokens, int tokenLength)
    {
        var word = new string('w', wordLength);
        var cache = new WordCache($"large {tokens}", _ => [.. Enumerable.Repeat(new string('t', tokenLength), tokens)]);
        _ = cache.TokensOf(word, 0, word.Length);
        Assert.NotSame(cache.TokensOf(word, 0, word.Length), cache.TokensOf(word, 0, word.Length));
    }
}
