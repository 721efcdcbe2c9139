using Xunit.Abstractions;

namespace MiniMilvus.EndToEnd;

/// <summary>The longest classes begin first, so that none runs alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] s_longest =
        [nameof(MemoryTests), nameof(KillTests), nameof(DamageTests), nameof(LogStoreTests), nameof(SharedS3), nameof(NodeSuiteTests),
            nameof(BucketCacheTests), nameof(KillLoadTests), nameof(LogProcessTests), nameof(PackageTests)];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderBy(c => Array.FindIndex(s_longest, name => c.DisplayName.Contains(name, StringComparison.Ordinal)) switch
        {
            < 0 => s_longest.Length,
            var at => at,
        });
}
