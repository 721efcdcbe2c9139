using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>Random logs as an owner writes them, with random losses: whoever reads the rest neither stops nor loses more later.</summary>
public sealed class LogReconstructionTests
{
    private static readonly PChannel s_log = new("by-dev_0");
    private static readonly CollectionId s_collection = new(7);
    private static readonly VChannel s_shard = VChannel.Of(s_log, s_collection, 0);
    private static readonly PartitionId[] s_partitions = [new(1), new(2), new(3), new(4), new(5), new(6)];

    /// <param name="partitions">Whose segments lie across each other.</param>
    /// <param name="share">Of entries that are lost one by one; 0 = a few stretches.</param>
    [Theory]
    [InlineData(2, 0)]
    [InlineData(2, 0.4)]
    [InlineData(6, 0.3)]
    [InlineData(6, 0.6)]
    [Trait("Speed", "Slow")]
    public async Task Every_log_with_lost_entries_can_be_read_and_its_segments_end(int partitions, double share)
    {
        var (said, givenUp) = (0, 0);
        for (var seed = 0; seed < 2000; seed++)
        {
            var random = new Random(seed);
            var (log, catalog) = await WriteAsync(random, partitions);
            var lost = log.Skip(1).Where(_ => random.NextDouble() < share).Select(m => m.Position.Entry).ToHashSet();
            for (var stretches = share > 0 ? 0 : random.Next(1, 4); stretches > 0; stretches--)
            {
                lost.UnionWith(Enumerable.Range(random.Next(1, log.Count - 5), random.Next(1, 5)).Select(i => (long)i));
            }

            var reconstruction = new LogReconstruction(s_log, catalog);
            for (var i = 0; i < log.Count; i++)
            {
                if (lost.Contains(i))
                {
                    reconstruction.Lose(new LogPosition(0, i), 1);
                }
                else
                {
                    reconstruction.Take(log[i]);
                }
            }

            reconstruction.Conclude();
            var after = log.Select(
                m => reconstruction.Replace(m.Position) is { } other ? MessageCodec.Decode(other, m.Position) : m).ToList();
            said += after.Count(m => lost.Contains(m.Position.Entry) && m.Body is not TimeTickBody);
            givenUp += after.Count(m => !lost.Contains(m.Position.Entry) && m.Body is TimeTickBody { ReplacesLostEntry: true });
            Check(after, catalog, seed);
        }

        Assert.True(said > 500 && givenUp > 500, $"{said} messages were said again, {givenUp} were given up with their transactions");
    }

    private static void Check(List<LogMessage> log, CatalogSnapshot catalog, int seed)
    {
        var growing = new Dictionary<PartitionId, SegmentId>();
        var (waiting, transaction, last) = (new HashSet<SegmentId>(), Timestamp.Zero, Timestamp.Zero);
        foreach (var message in log)
        {
            var where = $"seed {seed}, entry {message.Position}, {message.Type}";
            Assert.True(message.TimeTick > last, where);
            Assert.True(message.Transaction == (message.Body is BeginTransactionBody ? message.TimeTick : transaction), where);
            (last, transaction) = (message.TimeTick, message.Body is CommitTransactionBody ? Timestamp.Zero : message.Transaction);
            switch (message.Body)
            {
                case CreateSegmentBody create:
                    growing[create.Partition] = create.Segment;
                    break;
                case InsertBody insert when catalog.FindSegment(s_collection, insert.Segment) is { State: SegmentState.Growing }:
                    waiting.Add(insert.Segment);
                    break;
                case FlushBody flush:
                    waiting.Remove(flush.Segment);
                    foreach (var (partition, _) in growing.Where(g => g.Value == flush.Segment).ToList())
                    {
                        growing.Remove(partition);
                    }

                    break;
            }
        }

        // The owner goes on with these: nobody would look for their rows if they were in files.
        Assert.All(growing.Values, id => Assert.True(
            catalog.FindSegment(s_collection, id) is { State: SegmentState.Growing }, $"seed {seed}: {id} is in files and goes on"));
        // And these it does not know: they would hold the log back for ever.
        Assert.True(waiting.IsSubsetOf(growing.Values), $"seed {seed}: {string.Join(", ", waiting.Except(growing.Values))} never end");
    }

    private static async Task<(List<LogMessage> Log, CatalogSnapshot Catalog)> WriteAsync(Random random, int partitions)
    {
        var (log, tick, id) = (new List<LogMessage>(), 1000UL, 100L);
        var growing = new Dictionary<PartitionId, SegmentId>();
        var segments = new Dictionary<SegmentId, (PartitionId Partition, LogPosition? End)>();
        Append([new CreateCollectionBody(s_collection, new CollectionSchema { Name = "c", Fields = [] })], false);
        while (log.Count < 60)
        {
            var isTransaction = random.Next(3) == 0;
            if (random.Next(12) == 0)
            {
                Append([.. growing.Values.Select(s => new FlushBody(s_collection, s)), new ManualFlushBody(s_collection, [])], false);
                growing.Clear();
                continue;
            }

            var bodies = new List<MessageBody>();
            for (var i = 0; i < (isTransaction ? 2 : 1); i++)
            {
                var partition = s_partitions[random.Next(partitions)];
                if (growing.TryGetValue(partition, out var segment) && random.Next(3) == 0)
                {
                    bodies.Add(new FlushBody(s_collection, segment));
                    growing.Remove(partition);
                }

                if (!growing.TryGetValue(partition, out segment))
                {
                    growing[partition] = segment = new SegmentId(id++);
                    segments[segment] = (partition, null);
                    bodies.Add(new CreateSegmentBody(s_collection, partition, segment, 1));
                }

                var keys = new ScalarColumn<long>(new FieldId(100), DataType.Int64, new[] { id });
                bodies.Add(new InsertBody(s_collection, partition, segment, 1, new RowBatch(new FieldId(100), [keys])));
            }

            Append(bodies, isTransaction);
        }

        using var meta = new MemoryMetaStore(TimeProvider.System);
        var flushedUntil = new LogPosition(0, random.Next(log.Count));
        var puts = segments.Select(s => new SegmentRecord
        {
            Id = s.Key, Collection = s_collection, Partition = s.Value.Partition, Channel = s_shard, End = s.Value.End ?? default,
            State = s.Value.End < flushedUntil ? SegmentState.Flushed : SegmentState.Growing,
        }).Select(r => new MetaOperation.Put(CatalogKeys.Segment(s_collection, r.Id), CatalogCodec.Encode(r)));
        var collection = new CollectionRecord
        {
            Id = s_collection, Database = "default", Name = "c", State = DdlState.Created, Channels = [s_shard], CreatedAt = default,
            UpdatedAt = default, Schema = new CollectionSchema { Name = "c", Fields = [] },
            Partitions = [.. s_partitions.Select(p => new PartitionRecord(p, $"p{p}", DdlState.Created, default))],
        };
        await meta.TransactAsync(
            [], [.. puts, new MetaOperation.Put(CatalogKeys.Collection(s_collection), CatalogCodec.Encode(collection))], default);
        return (log, CatalogSnapshot.Of(await meta.RangeAsync("", default)));

        void Append(IReadOnlyCollection<MessageBody> bodies, bool isTransaction)
        {
            var begin = isTransaction ? new Timestamp(tick + 1) : Timestamp.Zero;
            IEnumerable<MessageBody> all = isTransaction
                ? [new BeginTransactionBody(bodies.Count), .. bodies, new CommitTransactionBody()]
                : bodies;
            foreach (var body in all)
            {
                var at = new LogPosition(0, log.Count);
                log.Add(new LogMessage
                {
                    Term = new Term(1), TimeTick = new Timestamp(++tick), Transaction = begin, Channel = s_shard, Body = body,
                    Position = at,
                });
                if (body is FlushBody flush)
                {
                    segments[flush.Segment] = segments[flush.Segment] with { End = at };
                }
            }
        }
    }
}
