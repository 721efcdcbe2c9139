using MiniMilvus.Host.Wiring;

namespace MiniMilvus.Host.Tests;

public sealed class IdleCollectionTests
{
    [Fact]
    public void Server_collects_once_after_a_load_and_never_during_it()
    {
        var (allocated, heap, collections) = (0L, 0L, 0);
        var idle = new IdleCollection(() => (allocated << 20, heap << 20), () => (heap, collections) = (200, collections + 1));

        Assert.Equal([0, 0, 0, 1, 1, 1, 1, 1, 2], new[] { 0, 300, 300, 0, 0, 60, 0, 60, 0 }.Select(Allocate).ToList());

        int Allocate(int megabytes)
        {
            (allocated, heap) = (allocated + megabytes, heap + megabytes);
            idle.Check();
            return collections;
        }
    }
}
