using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class ReplaceTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private static readonly float[] Query = [1, .. new float[127]];
    private readonly string _alias = server.NewAlias();

    [Theory]
    [InlineData(5, 2)]
    [InlineData(0, 300)]
    [InlineData(3, 300)]
    [InlineData(1_010, 1)]
    [InlineData(3, 0)]
    public async Task Readers_see_one_whole_version_between_any_two_requests(int before, int after)
    {
        var store = await OpenAsync();
        await store.ReplaceAsync("s", [Version("old", before)], default);
        var seen = new List<string>();
        await InterceptAsync(
            store, async _ => seen.Add(await SeenAsync(store)), s => s.ReplaceAsync("s", [Version("new", after)], default));
        seen.Add(await SeenAsync(store));
        Assert.Equal(
            [before == 0 ? "" : $"{before} old", after == 0 ? "" : $"{after} new"], seen.Where((s, i) => i == 0 || s != seen[i - 1]));
        Assert.Equal(after, await store.CountAsync(default));
    }

    [Fact]
    public async Task Search_notices_that_the_version_it_excluded_has_been_committed()
    {
        var store = await InterruptedAsync(writes: 1);
        var searches = 0;
        await InterceptAsync(
            store,
            call => call == "HybridSearch" && ++searches == 2
                ? store.ReplaceAsync("s", [Version("new", 300)], default)
                : Task.CompletedTask,
            async s => Assert.Equal("10 new", Describe(await s.SearchAsync(Query, ["s"], 10, default))));
    }

    [Theory]
    [InlineData(1, "old", 3)]
    [InlineData(2, "new", 300)]
    public async Task Opening_deletes_the_hidden_rows_of_an_interrupted_update(int writes, string version, int count)
    {
        var store = await InterruptedAsync(writes);
        await OpenAsync();
        Assert.Equal($"{count} {version}", await SeenAsync(store));
        Assert.Equal(count, await store.CountAsync(default));
    }

    [Fact]
    public async Task Hidden_version_can_return_with_other_boundaries()
    {
        var store = await InterruptedAsync(writes: 2);
        await store.ReplaceAsync("s", [Version("old", 2)], default);
        Assert.Equal("2 old", await SeenAsync(store));
    }

    [Fact]
    public async Task Update_does_not_commit_after_another_process_discarded_its_rows()
    {
        var store = await OpenAsync();
        await store.ReplaceAsync("s", [Version("old", 3)], default);
        await Assert.ThrowsAsync<IOException>(
            () => InterceptAsync(store, _ => store.RecoverAsync(default), s => s.ReplaceAsync("s", [Version("new", 300)], default)));
        Assert.Equal("3 old", await SeenAsync(store));
    }

    [Theory]
    [InlineData(2, "^3 old$")]
    [InlineData(4, "^(3 old|4 new)$")]
    public async Task Store_left_half_updated_without_markers_is_repaired(int written, string expected)
    {
        var (store, other) = (await OpenAsync(), await OpenAsync(server.NewAlias()));
        await store.ReplaceAsync("s", [Version("old", 3)], default);
        await other.ReplaceAsync("s", [Version("new", 4)], default);
        await other.CopyAsync([.. PassageStore.IdsOf("s", new StoredFile("a.md", "new", 4)).Take(written)], store, default);
        Assert.Equal(3 + written, await store.CountAsync(default));
        Assert.Matches(expected, await SeenAsync(await OpenAsync()));
    }

    private static FileVersion Version(string name, int passages) => new("a.md", name, [.. Enumerable.Range(0, passages).Select(i =>
        new EmbeddedPassage(
            CarryOver.Note($"kiwi {name}") with { Ordinal = i, Units = [] },
            (float[])[MathF.Cos(i), MathF.Sin(i), .. new float[126]]))]);

    private static string Describe(IEnumerable<StoredPassage> passages) =>
        string.Join(", ", passages.CountBy(p => p.Passage.Text["kiwi ".Length..]).Select(c => $"{c.Value} {c.Key}"));

    /// <summary>The document, after checking that hybrid and vector search agree with it.</summary>
    private static async Task<string> SeenAsync(PassageStore store)
    {
        var read = await store.PassagesAsync("s", "a.md", default);
        Assert.Equal(Describe(read), Describe(await store.FuseAsync(Query, "kiwi", ["s"], (10, 2_000), 2_000, default)));
        Assert.Equal(Describe(read.Take(10)), Describe(await store.SearchAsync(Query, ["s"], 10, default)));
        return Describe(read);
    }

    private Task<PassageStore> OpenAsync(string? alias = null) =>
        new CollectionVersions(server.Client, alias ?? _alias).OpenAsync(server.Model.As("one"), refit: false, default);

    private async Task<PassageStore> InterruptedAsync(int writes)
    {
        var store = await OpenAsync();
        await store.ReplaceAsync("s", [Version("old", 3)], default);
        await Assert.ThrowsAsync<RpcException>(() => InterceptAsync(
            store,
            call => call is "Upsert" or "Delete" && writes-- <= 0 ? throw new InvalidOperationException("crash") : Task.CompletedTask,
            s => s.ReplaceAsync("s", [Version("new", 300)], default)));
        return store;
    }

    private async Task InterceptAsync(PassageStore store, Func<string, Task> beforeRequest, Func<PassageStore, Task> work)
    {
        using var handler = new Interceptor { BeforeRequest = beforeRequest };
        using var channel = server.Channel(handler);
        using var client = new MilvusClient(channel);
        await work(new PassageStore(client.GetCollection(store.Name)));
    }
}
