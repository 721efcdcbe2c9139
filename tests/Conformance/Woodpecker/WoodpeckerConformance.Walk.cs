using MiniMilvus.Conformance.Selection;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Conformance.Woodpecker;

/// <summary>The contract against a model of a few lines.</summary>
public abstract partial class WoodpeckerConformance
{
    /// <summary>More walks when long; the simulation makes many of them in every run.</summary>
    public static TheoryData<int> Walks => [.. Enumerable.Range(1, IsLong ? 20 : 1)];

    /// <summary>The contract in a few lines: a list, a start, and the places of its items.</summary>
    [EachStore]
    [Theory]
    [MemberData(nameof(Walks))]
    public async Task Random_calls_match_the_model(int seed)
    {
        var random = new Random(seed);
        var options = Options with
        {
            SegmentBytesMax = 3000, BlockBytesMax = 300, GroupBytesMax = 900, TailBytesMax = 2000, ReadBytes = 700,
        };
        var log = Start(options);
        await log.CreateAsync(Log, Never);
        var (model, term, number, writer) = (new List<(LogPosition Place, int Number)>(), 0, 0, (ILogWriter?)null);
        for (var step = 0; step < 120; step++)
        {
            switch (random.Next(10))
            {
                case 0 or 1 when random.Next(2) == 0 || writer is null:
                    log = random.Next(2) == 0 ? log : Start(options);
                    writer = await log.OpenWriterAsync(Log, new Term(++term), Never);
                    break;
                case < 7 when writer is not null:
                    var pending = new List<PendingAppend>();
                    for (var i = random.Next(1, 12); i > 0; i--)
                    {
                        pending.Add(await writer.EnqueueAsync(Entry(number, random.Next(4, 400)), Never));
                        model.Add((pending[^1].Position, number++));
                    }

                    await Task.WhenAll(pending.Select(p => p.Durable));
                    break;
                case 7 when model.Count > 0:
                    var until = model[random.Next(model.Count)].Place;
                    await log.TruncateAsync(Log, until, Never);
                    model.RemoveAll(m => m.Place < until);
                    break;
                default:
                    var reader = random.Next(2) == 0 ? log : Start(options);
                    var from = model.Count > 0 && random.Next(2) == 0 ? random.Next(model.Count) : 0;
                    var start = from == 0 ? LogPosition.Beginning : model[from].Place;
                    var end = writer?.Confirmed ?? LogPosition.Beginning;
                    var read = await ReadAsync(reader, start, end);
                    Assert.Equal(model.Skip(from).Select(m => (m.Place, m.Number)), read.Select(e => (e.Position, Number(e))));
                    break;
            }
        }
    }
}
