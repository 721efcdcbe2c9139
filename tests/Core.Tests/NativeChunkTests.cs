using MiniMilvus.Core.Memory;

namespace MiniMilvus.Core.Tests;

public sealed class NativeChunkTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(1 << 20)]
    public void Chunk_is_freed_when_it_is_disposed_and_unpinned(int length)
    {
        var before = NativePages.TotalBytes;
        var chunk = new NativeChunk<float>(length);
        var memory = chunk.Memory;
        Assert.False(memory.Span.ContainsAnyExcept(0));
        memory.Span.Fill(7);

        using (memory.Pin())
        {
            chunk.Dispose();
            chunk.Dispose();
            Assert.Equal(7, memory.Span[^1]);
            Assert.Equal(before + chunk.Bytes, NativePages.TotalBytes);
        }

        Assert.Equal(before, NativePages.TotalBytes);
        Assert.Throws<ObjectDisposedException>(() => memory.Span[0]);
        Assert.Throws<ObjectDisposedException>(() => memory.Pin());
    }
}
