using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>A reader finds no next segment, and a writer in another process creates several before the reader lists them.</summary>
public sealed class MissingSegmentTests
{
    private const int Entries = 30;
    private readonly MemoryObjectStore _objects = new();
    private readonly WatchedMeta _meta = new();

    [Theory, InlineData(0), InlineData(1)]
    public async Task Segment_created_after_its_lookup_is_neither_skipped_nor_reported_as_corrupt(int earlierEntries)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await using var owner = Start("owner");
        await using var reader = Start("reader");
        await owner.CreateAsync(TestLog.Name, limit.Token);
        if (earlierEntries > 0)
        {
            await WriteAsync(new Term(1), 0, earlierEntries);
        }

        _meta.Stall(LogKeys.Segments(TestLog.Name), () => WriteAsync(new Term(2), earlierEntries, Entries));
        var read = reader.ReadAsync(TestLog.Name, LogPosition.Beginning, LogPosition.Max, limit.Token).Select(TestLog.Number);

        Assert.Equal(Enumerable.Range(0, Entries - 1), await read.TakeWhile(number => number < Entries - 1).ToListAsync());

        async Task WriteAsync(Term term, int from, int until)
        {
            await using var writer = await owner.OpenWriterAsync(TestLog.Name, term, limit.Token);
            for (var number = from; number < until; number++)
            {
                await TestLog.AppendAsync(writer, number, bytes: 100);
            }
        }
    }

    private ObjectWoodpecker Start(string name) =>
        new(_objects, _meta, TestLog.Small with { SegmentBytesMax = 1000 }, TimeProvider.System, NoStations.Instance, name);
}
