using Xunit.Sdk;
using Xunit.v3;

namespace MiniMilvus.EndToEnd;

/// <summary>The longest classes begin first, so that none runs alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] s_longest =
        [nameof(MemoryTests), nameof(KillTests), nameof(DamageTests), nameof(LogStoreTests), nameof(SharedS3), nameof(NodeSuiteTests),
            nameof(BucketCacheTests), nameof(KillLoadTests), nameof(LogProcessTests)];

    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection => [.. testCollections.OrderBy(collection => RankOf(collection.TestCollectionDisplayName))];

    private static int RankOf(string collection) =>
        s_longest.TakeWhile(name => !collection.Contains(name, StringComparison.Ordinal)).Count();
}
