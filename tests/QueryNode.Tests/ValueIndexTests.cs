using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Values;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Indexes by value of scalar fields: which there are, what they find, and what they take.</summary>
public sealed class ValueIndexTests
{
    private const int Rows = 3000;
    private static readonly VChannel s_channel = VChannel.Of(new PChannel("p"), World.Collection, 0);

    [Fact]
    public void Scalar_index_that_is_created_later_finds_older_rows_and_gives_its_memory_back_when_it_is_dropped()
    {
        var (log, parts) = (new FakeLog(), BareShard.PartsOf(new QueryNodeOptions()));
        var shard = BareShard.Of(s_channel, parts);
        long[] keys = [.. Enumerable.Range(0, Rows).Select(i => (long)i)];
        shard.Publish(parts.Resident(World.Rows(keys), new long[Rows]));
        var insert = new InsertBody(World.Collection, World.Partition, new SegmentId(2), 1, World.Rows([.. keys.Select(k => k + Rows)]));
        shard.Apply(log.Append(s_channel, 20, insert), parts.Growing.Charge());
        var filter = ColumnPredicate.Compile(FilterExpression.Parse("age == 42 and color == 'red'", World.Schema)!);
        Assert.All(shard.Snapshot.Segments, s => Assert.Empty(s.BlocksOf(filter.Keys[0])));

        shard.IndexValues(ValueIndexes.Of(Collection(("age", null))));
        foreach (var segment in shard.Snapshot.Segments)
        {
            Assert.Single(segment.Postings.Fields).Extend(segment, default);
            Assert.Equal(Rows, Assert.Single(segment.BlocksOf(filter.Keys[0])).Rows);
            Assert.Equal(Rows / 100, VisibleRows.At(segment, new Timestamp(99), filter).Count);
        }

        shard.IndexValues(ValueIndexes.Of(Collection(("age", null), ("$meta", "color")))); // What was there stays.
        Assert.All(shard.Snapshot.Segments, s => Assert.Single(s.BlocksOf(filter.Keys[0])));
        Assert.InRange(parts.Growing.Used, 2 * Rows, 5 * Rows);
        shard.IndexValues([]);
        Assert.All(shard.Snapshot.Segments, s => Assert.Empty(s.Postings.Fields));
        Assert.Equal(0, parts.Growing.Used);
    }

    /// <summary>These have no few rows to pick: looking at all of them is as fast.</summary>
    [Fact]
    public void Read_that_an_index_leaves_few_rows_is_short_beside_a_small_growing_segment()
    {
        const int Many = 20_000;
        var parts = BareShard.PartsOf(new QueryNodeOptions());
        var shard = BareShard.Of(s_channel, parts);
        long[] keys = [.. Enumerable.Range(0, Many).Select(i => (long)i)];
        shard.Publish(parts.Resident(World.Rows(keys), new long[Many]));
        shard.Apply(new FakeLog().Append(
            s_channel, 20, new InsertBody(World.Collection, World.Partition, new SegmentId(2), 1, World.Rows([Many, Many + 1]))),
            parts.Growing.Charge());
        Assert.False(IsShort());
        shard.IndexValues(ValueIndexes.Of(Collection(("age", null))));
        Assert.Single(shard.Snapshot.Sealed[0].Postings.Fields).Extend(shard.Snapshot.Sealed[0], default);
        Assert.True(IsShort());

        bool IsShort()
        {
            using var view = ReadView.Of(
                [shard], [], false, ReadPoint.Exactly(new(99)), World.Schema, World.Compile("age == 42", World.Schema));
            return view.IsShort;
        }
    }

    [Fact]
    public void Partition_key_clustering_key_and_scalar_indexes_are_indexed_by_value_once_each()
    {
        var collection = Collection(("age", null), ("v", null), ("$meta", "shop[\"town\"]"), ("$meta", "no [path"));
        var schema = collection.Schema with
        {
            Fields = [.. World.Schema.Fields.Select(f => f with { IsPartitionKey = f.Name == "age", IsClusteringKey = f.Name == "id" })],
        };
        var values = ValueIndexes.Of(collection with { Schema = schema });
        Assert.Equal(["id", "age", "$meta"], values.Select(v => v.Field.Name));
        var filter = (CompareFilter)FilterExpression.Parse("shop['town'] == 'Bath'", schema)!;
        Assert.Equal(IndexedValue.Of(filter.Left), values[2]);
    }

    [Theory]
    [InlineData(0, false)] // There is none of the tenant's rows: then none is looked at.
    [InlineData(100, false)]
    [InlineData(900_000, true)]
    public void Query_reads_a_segment_in_key_order_only_where_many_of_its_rows_pass(int passing, bool isOrdered) =>
        Assert.Equal(isOrdered, SegmentRetriever.IsKeyOrderCheaper(passing, 1_000_000, 10));

    private static CollectionRecord Collection(params (string Field, string? Path)[] indexes) => new()
    {
        Id = World.Collection, Database = "default", Name = "c", Schema = World.Schema, State = DdlState.Created, Channels = [s_channel],
        Partitions = [], CreatedAt = default, UpdatedAt = default,
        Indexes = [.. indexes.Select((index, i) => new IndexRecord
        {
            Id = i, Name = $"{i}", Field = World.Schema.Find(index.Field)!.Id, IndexType = "AUTOINDEX",
            Params = index.Path is { } path
                ? ImmutableSortedDictionary<string, string>.Empty.Add(IndexParams.JsonPath, path)
                : ImmutableSortedDictionary<string, string>.Empty,
        })],
    };
}
