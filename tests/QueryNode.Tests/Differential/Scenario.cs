using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.QueryNode.Tests.Cold;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests.Differential;

/// <summary>A query node that holds the <see cref="Dataset"/> in one state, and the plain scan of the same rows.</summary>
internal sealed class Scenario : IAsyncDisposable
{
    private const int CaughtUp = 6001, HandedOff = 6003, ForkIds = 100;
    private static readonly CollectionId s_fork = new(6);

    private readonly World _world;
    private readonly State _state;
    private readonly Deletes _deletes;
    private CollectionRecord _collection;
    private LazyNode? _lazy;

    private Scenario(World world, State state, Deletes deletes)
    {
        (_world, _state, _deletes) = (world, state, deletes);
        _collection = !IsFork ? world.Record : world.Record with
        {
            Id = s_fork, Name = "fork", IsLoaded = false,
            Channels = [.. world.Channels.Select((c, i) => VChannel.Of(c.PChannel, s_fork, i))],
        };
        Reference = new PlainScan(
            [.. Dataset.Rows.Where(r => !IsFork || r.Second <= Dataset.ForkSecond)],
            [.. Dataset.Deletions.Where(d => deletes != Deletes.None && (!IsInherited(d) || d.Second <= Dataset.ForkSecond))],
            state <= State.GrowingGraph ? Dataset.Segments : state == State.Mixed ? [3] : []);
    }

    public PlainScan Reference { get; private set; }

    private QueryNodeRole Node => _lazy?.Node ?? _world.Node;
    private Journal Journal => _lazy?.Journal ?? _world.Journal;
    private bool IsFork => _state is State.Forked or State.ColdFork;

    public static async Task<Scenario> StartAsync(State state, Deletes deletes, bool isColdSearchExact = true)
    {
        var options = (state is >= State.Cold and not State.Mixed ? LazyNode.AlwaysCold : new QueryNodeOptions()) with
        {
            SearchPath = SearchPath.Walk, // Segments this small would otherwise be scanned.
            GraphStepRows = state is State.GrowingGraph or State.InterimGraph ? Dataset.BatchRows : 1024,
            IsColdSearchExact = isColdSearchExact, QueriesPerJob = 2, SearchThreads = 2,
        };
        // A third of the scenarios split each search into slices, and the others take the single-job path.
        var world = await World.StartAsync(2, deletes == Deletes.Buffered ? options with { SliceFloats = 4096 } : options, run: false);
        await world.PutAsync(Define(world.Record, state));
        var scenario = new Scenario(world, state, deletes);
        await scenario.WriteAsync();
        await scenario.LoadAsync();
        await scenario.AssertStateAsync();
        return scenario;
    }

    public Timestamp At(int second) => new(_world.Base + Dataset.TickOf(second));

    public ValueTask<SearchResult> SearchAsync(SearchRequest r) => Node.SearchAsync(
        r with { Collection = _collection.Id, Channels = Own(r.Channels), Point = Own(r.Point) }, default);

    public ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest r) => Node.RetrieveAsync(
        r with { Collection = _collection.Id, Channels = Own(r.Channels), Point = Own(r.Point) }, default);

    public Task SetTimeToLiveAsync(int seconds)
    {
        Reference = Reference with { SecondsToLive = seconds };
        var properties = _collection.Properties.SetItem(TimeToLive.Property, seconds.ToString(CultureInfo.InvariantCulture));
        return PutAsync(_collection with { Properties = properties });
    }

    /// <summary>Whether a graph or IVF index is really searched is shown by <see cref="Cases.Efforts"/>.</summary>
    public async Task AssertStateAsync()
    {
        var segments = (await Node.GetLoadStatusAsync(_collection.Id, default)).Segments.OrderBy(s => s.Id.Value).ToList();
        Assert.Equal(_state switch
        {
            <= State.GrowingGraph => "growing growing growing growing",
            < State.Cold => "resident resident resident resident",
            State.Mixed => "cold resident growing cold",
            _ => "cold cold cold cold",
        }, string.Join(' ', segments.Select(s => s.IsGrowing ? "growing" : s.Bytes > 0 ? "resident" : "cold")));
        Assert.All(segments.Where(s => !s.IsGrowing), s => Assert.Equal(HasIndexFiles((int)s.Id.Value % ForkIds), s.IsIndexed));
        Assert.Empty(_world.Coordinator.Commits); // A damaged file would be reported, and silently replaced by a scan or a replay.

        _lazy?.Bucket.Reads.Clear();
        var cost = (await SearchAsync(Cases.LeastEffort(Cases.Targets[1]) with { TopK = 1 })).Cost;
        var reads = _lazy?.Bucket.Reads.Select(r => r.Key).ToList() ?? [];
        var coldIndexes = _world.Catalog.Current.SegmentsOf(_collection.Id).Values
            .SelectMany(s => s.Indexes, (_, index) => ObjectPaths.ColdIndexOf(index.Path));
        Assert.Equal(_state >= State.SkippedFields, reads.Count > 0);
        Assert.Equal(_state >= State.ColdIndex, reads.Intersect(coldIndexes).Any());
        if (_state is State.Unindexed or State.Flushed or State.Cold)
        {
            Assert.Equal(cost.RowsVisible, cost.DistancesComputed);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_lazy?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _world.DisposeAsync();
    }

    private static CollectionRecord Define(CollectionRecord record, State state) => record with
    {
        Schema = Dataset.Schema,
        Indexes =
        [
            .. Cases.Targets.Where(t => t.VectorField != Dataset.Bits && t.VectorField != Dataset.Lists).Select(t => new IndexRecord
            {
                Id = t.VectorField.Value, Name = Dataset.Schema.Find(t.VectorField)!.Name, Field = t.VectorField, Metric = t.Metric,
                IndexType = t.Queries.IsEmpty ? "SPARSE_INVERTED_INDEX"
                    : state switch { State.Lists or State.ColdLists => "IVF_FLAT", _ => "HNSW" },
            }),
        ],
        SkippedFields = state == State.SkippedFields ? [World.Meta, Dataset.Product, Dataset.Terms, Dataset.Lists] : null,
        // The segments of a released partition never become resident.
        Partitions = [.. record.Partitions.Select(p => p with { IsReleased = state == State.Mixed && p.Id == World.Partition })],
    };

    private bool HasIndexFiles(int segment) => _state > State.Flushed && (_state != State.Mixed || segment != 4);

    private bool IsInherited(Deletion deletion) => IsFork && deletion.Second < Dataset.Rows[^1].Second;

    private Timestamp Own(Timestamp tick) => tick.Plus(_world.Base);

    private ReadPoint Own(ReadPoint point) => point with { Timestamp = Own(point.Timestamp), Cut = Own(point.Cut) };

    private ReadCut Own(ReadCut cut) => new(cut.Confirmed.ToImmutableDictionary(p => Own([p.Key])[0], p => Own(p.Value)));

    private ImmutableArray<VChannel> Own(ImmutableArray<VChannel> channels) =>
        [.. channels.Select(c => _collection.Channels[Cases.Channels.IndexOf(c)])];

    private Task PutAsync(CollectionRecord record) =>
        _world.PutAsync(CatalogKeys.Collection(record.Id), CatalogCodec.Encode(_collection = record));

    private async Task WriteAsync()
    {
        await PutAsync(_collection);
        for (var second = 1; second < Dataset.LastSecond; second++)
        {
            if (_deletes != Deletes.None && Array.Find(Dataset.Deletions, d => d.Second == second) is { } deletion)
            {
                await DeleteAsync(deletion, 0);
                await DeleteAsync(deletion, 1);
            }

            if (Array.FindAll(Dataset.Rows, r => r.Second == second) is [{ Segment: var segment }, ..] rows)
            {
                var batch = new RowBatch(
                    World.Id, [.. Dataset.Schema.Fields.Where(f => Dataset.Has(segment, f.Id)).Select(f => Dataset.ColumnOf(f.Id, rows))]);
                _world.Insert(Dataset.TickOf(second), batch, Dataset.ShardOf(segment), segment, Dataset.PartitionOf(segment));
            }
        }

        _world.Time.Advance(TimeSpan.FromSeconds(Dataset.LastSecond));
        _world.Tick(Dataset.TickOf(Dataset.LastSecond));
    }

    private async Task DeleteAsync(Deletion deletion, int shard)
    {
        var (channel, own) = ((IsInherited(deletion) ? _world.Record : _collection).Channels[shard], _collection.Channels[shard]);
        var keys = new ScalarColumn<long>(World.Id, DataType.Int64, Array.FindAll(deletion.Keys, key => key % 2 == shard));
        var (id, tick) = ((2 * deletion.Second) + shard, At(deletion.Second));
        var from = _world.Log.Append(channel, tick.Value, new DeleteBody(channel.Collection, deletion.Partition, keys)).Position;
        if (_deletes == Deletes.InFiles || IsInherited(deletion))
        {
            var path = ObjectPaths.DeleteFile(channel.Collection, channel, id);
            var batch = new DeleteBatch(channel.Collection, from, from.Next, keys,
                Enumerable.Repeat((long)tick.Value, keys.Count).ToArray(),
                Enumerable.Repeat(deletion.Partition.Value, keys.Count).ToArray());
            await DeleteFile.WriteAsync(_world.Objects, path, batch, default);
            var record = new DeleteFileRecord(id, own, _collection.Id, path, keys.Count, from, from.Next, tick)
            {
                Keys = KeyRange.Of(keys), Inherited = IsInherited(deletion) ? new Inheritance(channel, id, At(Dataset.ForkSecond)) : null,
            };
            await _world.PutAsync(CatalogKeys.DeleteFile(_collection.Id, own, id), CatalogCodec.Encode(record));
        }
    }

    private async Task FlushAsync()
    {
        foreach (var segment in Dataset.Segments.Except(Reference.Growing))
        {
            var record = await _world.WriteFilesAsync(segment, Dataset.ShardOf(segment), Dataset.PartitionOf(segment));
            var indexes = await Task.WhenAll(_collection.AllIndexes().Where(i => HasIndexFiles(segment) && Dataset.Has(segment, i.Field))
                .Select(index => IndexFiles.WriteAsync(_world, record, index, _state)));
            var keys = Dataset.ColumnOf(World.Id, Array.FindAll(Dataset.Rows, r => r.Segment == segment));
            record = record with { Indexes = [.. indexes], Keys = KeyRange.Of(keys), SchemaVersion = segment == 1 ? 1 : 2 };
            await _world.PutAsync(CatalogKeys.Segment(record.Collection, record.Id), CatalogCodec.Encode(record));
            if (IsFork)
            {
                record = record with
                {
                    Id = new SegmentId(ForkIds + segment), Collection = s_fork, Channel = _collection.Channels[Dataset.ShardOf(segment)],
                    Inherited = new Inheritance(record.Channel, segment, At(Dataset.ForkSecond)),
                };
                await _world.PutAsync(CatalogKeys.Segment(s_fork, record.Id), CatalogCodec.Encode(record));
            }
        }

        // The checkpoint hides the deletes in the log. It cannot pass a growing segment (S4).
        foreach (var channel in _collection.Channels
            .Where((_, shard) => _deletes == Deletes.InFiles && !Reference.Growing.Any(s => Dataset.ShardOf(s) == shard)))
        {
            var checkpoint = new ChannelCheckpoint(channel, _world.Log.End, At(Dataset.Deletions[^1].Second), new Term(1));
            await _world.PutAsync(CatalogKeys.Checkpoint(channel), CatalogCodec.Encode(checkpoint));
        }
    }

    private async Task LoadAsync()
    {
        if (_state > State.InterimGraph)
        {
            await FlushAsync();
        }

        if (_state >= State.Resident)
        {
            _lazy = await LazyNode.StartAsync(_world, _world.Options);
        }
        else
        {
            _world.Run();
        }

        await Journal.WaitAsync(CaughtUp, 2);
        switch (_state)
        {
            case State.GrowingGraph or State.InterimGraph:
                await _world.GraphsBuiltAsync(Dataset.TickOf(Dataset.LastSecond));
                await FlushAsync();
                await Journal.WaitAsync(HandedOff, Dataset.Segments.Length - Reference.Growing.Length);
                break;
            case State.Forked or State.ColdFork:
                await PutAsync(_collection with { IsLoaded = true });
                await Journal.WaitAsync(CaughtUp, 4);
                break;
            case State.Resident or State.SkippedFields or State.Mixed:
                await SearchAsync(Cases.Targets[0]);
                await Journal.WaitAsync(LazyNode.Promoted, _state == State.Mixed ? 1 : Dataset.Segments.Length);
                break;
        }
    }
}
