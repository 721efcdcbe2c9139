using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Transport;

namespace MiniMilvus.Coordinator.Tests;

public sealed class PrewarmDdlTests
{
    [Fact]
    public async Task Prewarm_keeps_the_loaded_fields_and_partitions_and_a_release_clears_it()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var (create, load) = (World.Collection("books"), new LoadCollection("default", "books"));
        var (prewarm, release) = (load with { PrewarmTimeToLive = TimeSpan.FromHours(1) }, new ReleaseCollection("default", "books"));
        var fields = create.Schema.Fields.Add(create.Schema.Fields[1] with { Name = "other" });
        var l2 = ImmutableSortedDictionary<string, string>.Empty.Add("metric_type", "L2");
        var other = (await AfterAsync(create with { Schema = create.Schema with { Fields = fields } })).Schema.Find("other")!.Id;
        await AfterAsync(new CreateIndex("default", "books", "vector", "", l2));
        await AfterAsync(new CreatePartition("default", "books", "a"));
        Assert.Equal(ErrorReason.IndexNotFound, (await Assert.ThrowsAsync<MiniMilvusException>(() => AfterAsync(prewarm))).Reason);
        await AfterAsync(load with { Fields = ["vector"], Partitions = ["a"] });

        var first = await AfterAsync(prewarm);
        Assert.Equal((other, prewarm.PrewarmTimeToLive), (first.SkippedFields?.Single(), first.Prewarm?.TimeToLive));
        Assert.Equal("a", first.Partitions.Single(p => !p.IsReleased).Name);

        await AfterAsync(new CreateIndex("default", "books", "other", "", l2));
        var reloaded = await AfterAsync(load with { Partitions = ["a"] });
        Assert.Equal((null, first.Prewarm), (reloaded.SkippedFields, reloaded.Prewarm));

        var second = await AfterAsync(prewarm with { Fields = ["vector"] });
        Assert.True(second.Prewarm!.At > first.Prewarm!.At);
        Assert.Equal(other, second.SkippedFields?.Single());
        Assert.Equal(second.Prewarm, (await AfterAsync(release with { Partitions = ["_default"] })).Prewarm);
        Assert.True(await AfterAsync(release) is { SkippedFields: null, Prewarm: null });
        Assert.True(await AfterAsync(prewarm) is { IsLoaded: true, IsLoadedByPartition: false, Prewarm: not null });

        async Task<CollectionRecord> AfterAsync(DdlCommand command)
        {
            await role.ExecuteAsync(command, default);
            return (await world.FindAsync("books"))!;
        }
    }

    [Fact]
    public void Prewarm_progress_round_trips_between_processes() => Assert.All<PrewarmProgress?>(
        [null, new(Timestamp.Zero, 0, null), new(new Timestamp(7), 40, "the cache is full")],
        progress => Assert.Equal(progress, QueryWire.FromWire(QueryWire.ToWire(new LoadStatus(100, []) { Prewarm = progress })).Prewarm));
}
