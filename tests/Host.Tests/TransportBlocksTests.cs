using MiniMilvus.Host.Http;

namespace MiniMilvus.Host.Tests;

public sealed class TransportBlocksTests
{
    [Fact]
    public void Pool_keeps_only_its_size_after_a_burst()
    {
        using var pool = new TransportBlocks(pooledBytesMax: 3 * 4096);
        var burst = Enumerable.Range(0, 10).Select(_ => pool.Rent()).ToList();
        burst.ForEach(block => block.Dispose());
        var next = Enumerable.Range(0, 10).Select(_ => pool.Rent()).ToList();
        Assert.Equal(3, next.Intersect(burst).Count());
        Assert.Equal(10, next.Distinct().Count());
    }
}
