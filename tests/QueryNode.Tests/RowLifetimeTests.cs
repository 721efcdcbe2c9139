using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.QueryNode.Tests.Cold;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>The vectors of a growing segment are freed when their last reader leaves, and no sooner (Q4).</summary>
public sealed class RowLifetimeTests
{
    private static readonly long[] s_keys = [.. Enumerable.Range(0, 200).Select(k => (long)k)];
    private readonly ShardParts _parts = BareShard.PartsOf(new QueryNodeOptions());
    private readonly LoadedShard _shard;

    public RowLifetimeTests() => _shard = BareShard.Of(new VChannel("p_5v0"), _parts);

    [Theory, InlineData("drop"), InlineData("close"), InlineData("handoff")]
    public void Running_job_of_a_cancelled_read_keeps_the_vectors(string cause)
    {
        var vectors = Insert(World.Rows(s_keys));
        var read = Read();
        read.Run(() =>
        {
            read.Dispose();
            Action remove = cause switch
            {
                "drop" => () => _shard.DropPartition(World.Partition),
                "close" => () => _shard.Close(new OperationCanceledException()),
                _ => () => HandOff(World.Rows(s_keys)).ShareRowsWithInterim(),
            };
            remove();
            Assert.False(IsFreed(vectors));
            return true;
        });
        Assert.True(IsFreed(vectors));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Read_through_an_interim_index_keeps_the_vectors_only_if_it_began_before_they_moved(bool isEvicted)
    {
        var vectors = Insert(World.Rows(s_keys));
        var flushed = HandOff(World.Rows(s_keys));
        var early = Read();
        flushed.ShareRowsWithInterim();
        using var late = Read();
        var part = PartOf(flushed);
        flushed.ReleaseInterim();
        if (isEvicted)
        {
            _shard.Evict(flushed.Residency!);
        }

        Assert.False(IsFreed(vectors));
        early.Dispose();
        Assert.True(IsFreed(vectors));
        Assert.Equal(World.VectorOf(0), part.Source.Row(0).ToArray());
    }

    [Fact]
    public void Interim_index_keeps_floats_that_were_flushed_as_narrow_vectors()
    {
        var (key, floats) = (World.Rows([0]).PrimaryKeyColumn, new FloatVectorColumn(World.Vector, World.Dim, new float[World.Dim]));
        RowBatch[] messages = [new(World.Id, [key, floats]), new(World.Id, [key, NarrowVectorColumn.Of(floats, DataType.Int8Vector)])];
        Insert(messages[0]);
        var vectors = Insert(messages[1]);
        var flushed = HandOff(Columns.Concat(messages));
        flushed.ShareRowsWithInterim();

        Assert.Equal(PartOf(flushed).Source.Row(1).ToArray(), PartOf(flushed).Source.Row(0).ToArray());
        flushed.ReleaseInterim();
        Assert.True(IsFreed(vectors));
    }

    [Fact]
    public async Task Searches_and_cancellations_race_against_inserts_handoffs_evictions_and_drops()
    {
        for (var round = 0; round < (Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 400 : 8); round++)
        {
            await using var world = await World.StartAsync(run: false);
            world.Tick(1);
            await using var lazy = await LazyNode.StartAsync(world, new QueryNodeOptions { GraphStepRows = 32 });
            var first = world.Insert(2, [0]);
            await world.SearchAsync(2, World.VectorOf(0), node: lazy.Node);
            FloatVectorColumn vectors;
            using (var lease = world.Memory.Rows.Open(new SegmentId(1), first.Position))
            {
                vectors = (FloatVectorColumn)lease.Rows.Read().Blocks[0].Rows.Find(World.Vector)!;
            }

            using var dropping = new CancellationTokenSource();
            var searches = Task.WhenAll(
                Enumerable.Range(0, 3).Select(i => Task.Run(() => SearchAsync(world, lazy.Node, i == 0, dropping.Token))));
            Array.ForEach(s_keys[1..], key => world.Insert(2 + (ulong)key, [key]));
            world.Tick(1000);
            await world.SearchAsync(1000, World.VectorOf(0), node: lazy.Node);
            if (round % 4 > 0)
            {
                var record = await world.FlushAsync(1);
                await lazy.Journal.WaitAsync(6003);
                if (round % 4 == 2)
                {
                    await world.IndexAsync(record);
                    await lazy.Journal.WaitAsync(6006);
                }
                else if (round % 4 == 3)
                {
                    await world.PutAsync(world.Record with { Partitions = [.. world.Record.Partitions.Select(Released)] });
                    await LazyNode.UntilAsync(() => lazy.Node.SealedBytes == 0);
                }
            }

            await dropping.CancelAsync();
            await world.PutAsync(world.Record with { State = DdlState.Dropping });
            await searches;
            await LazyNode.UntilAsync(() => IsFreed(vectors));
        }

        static PartitionRecord Released(PartitionRecord partition) => partition with { IsReleased = partition.Id == World.Partition };
    }

    private static async Task SearchAsync(World world, QueryNodeRole node, bool cancels, CancellationToken dropping)
    {
        var request = new SearchRequest
        {
            Collection = World.Collection, Channels = world.Channels, VectorField = World.Vector, Metric = MetricType.L2, TopK = 5,
            Queries = World.VectorOf(0), QueryCount = 1, Point = ReadPoint.AtLeast(new Timestamp(world.Base + 2)),
            OutputFields = [World.Vector],
        };
        while (true)
        {
            using var cancel = new CancellationTokenSource();
            try
            {
                var search = node.SearchAsync(request, cancels ? cancel.Token : default);
                await Task.Yield();
                await cancel.CancelAsync();
                var found = await search;
                Assert.Equal(
                    World.Keys(found.Keys).SelectMany(k => World.VectorOf(k)), ((FloatVectorColumn)found.Columns[0]).Values.ToArray());
            }
            catch (OperationCanceledException) when (cancels)
            {
                continue;
            }
            catch (MiniMilvusException e) when (dropping.IsCancellationRequested && e.Kind != ErrorKind.Internal)
            {
                return;
            }
        }
    }

    private static bool IsFreed(FloatVectorColumn vectors) => Record.Exception(() => vectors.Values.Span.Length) is ObjectDisposedException;

    private static VectorPart PartOf(Segment segment)
    {
        var parts = new List<VectorPart>();
        segment.AddVectors(World.Vector, MetricType.L2, segment.Rows, parts);
        return Assert.Single(parts);
    }

    private ReadView Read() => ReadView.Of([_shard], [], ignoreGrowing: false, ReadPoint.Exactly(new(1)), World.Schema, filter: null);

    /// <returns>The vectors of the first block.</returns>
    private FloatVectorColumn Insert(RowBatch rows)
    {
        var body = new InsertBody(World.Collection, World.Partition, new SegmentId(1), 1, rows);
        _shard.Apply(new LogMessage { Term = new(1), TimeTick = new(1), CommitTick = new(1), Body = body }, _parts.Growing.Charge());
        return (FloatVectorColumn)_shard.Snapshot.Growing[0].RunOf(0).Find(World.Vector)!;
    }

    private SealedSegment HandOff(RowBatch rows)
    {
        var flushed = _parts.Resident(rows, new long[rows.Count]);
        flushed.Interim = new InterimIndex(_shard.Snapshot.Growing[0], [World.Vector], _parts.Metrics, _parts.Growing.Charge());
        _shard.Publish(flushed);
        return flushed;
    }
}
