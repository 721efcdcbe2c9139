using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Endpoints;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>Counts the passages that each start sends to an endpoint.</summary>
public sealed class KeptVectorsTests(LibraryServer server) : IClassFixture<LibraryServer>, IAsyncLifetime
{
    private const int Files = 70;

    private readonly string _alias = server.NewAlias();
    private readonly MockEndpoint _mock = new() { Model = server.Model.Vector };
    private readonly ModelEndpoints _endpoints = new(_ => null, _ => { }, TimeProvider.System);
    private readonly WordsEmbedder _local = new(32);
    private string _folder = "";

    private Embedder BuiltIn => new(_local, 32, Embedder.BuiltInHash, "built in", IsBuiltIn: true);

    public async ValueTask InitializeAsync()
    {
        _folder = server.Write(_alias, [.. Enumerable.Range(0, Files).Select(i => ($"f/{i}.md", $"Depot {i} has crates."))]);
        await _mock.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _mock.DisposeAsync();
        _endpoints.Dispose();
        _local.Dispose();
    }

    [Fact]
    public async Task Forgotten_option_keeps_the_vectors_but_nothing_of_a_deleted_file()
    {
        Assert.Equal((Files, 2), (await RunAsync(await RemoteAsync()), _mock.Requests.Count));
        using (var library = await server.OpenAsync(_alias, embedder: await RemoteAsync()))
        {
            await library.AddNoteAsync("The crates are blue.", default);
        }
        File.Delete(Path.Combine(_folder, "0.md"));
        Assert.Equal((0, 0), (await RunAsync(BuiltIn), await RunAsync(BuiltIn)));
        var kept = Assert.Single(await KeptAsync());
        Assert.Equal(["id", "vector"], kept.Schema.Fields.Select(f => f.Name));
        await CollectionVersions.LoadAsync(kept.Collection, default);
        Assert.Equal(Files, await kept.Collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong)); // with the typed sentence

        server.Write(_alias, ("f/1.md", "No crates are left."));
        Assert.Equal((1, 0), (await RunAsync(await RemoteAsync("/moved")), await RunAsync(await RemoteAsync())));
        Assert.Empty(await KeptAsync());
    }

    [Theory]
    [InlineData("/v1/", "", 0)]
    [InlineData("/moved", "", 3)]
    [InlineData("/moved", "passage: ", 3 + Files)]
    public async Task Store_that_knows_its_model_only_by_address_is_adopted(string path, string prefix, int sent)
    {
        await RunAsync(await RemoteAsync() with { Probe = null });
        Assert.Equal(sent, await RunAsync(await RemoteAsync(path, prefix)));
        var adopted = await server.Client.DescribeAliasAsync(_alias);
        Assert.Equal(0, await RunAsync(await RemoteAsync("/v1?api-version=2", prefix)));
        Assert.Equal(adopted, await server.Client.DescribeAliasAsync(_alias));
    }

    [Fact]
    public async Task Models_of_one_name_keep_their_own_vectors_until_a_refit()
    {
        await RunAsync(await RemoteAsync());
        _mock.Model = text => [.. server.Model.Vector(text).Select(value => -value)];
        Assert.Equal(Files, await RunAsync(await RemoteAsync()));
        _mock.Model = server.Model.Vector;
        Assert.Equal((0, Files), (await RunAsync(await RemoteAsync()), await RunAsync(await RemoteAsync(), refit: true)));
        Assert.Empty(await KeptAsync());
    }

    [Fact]
    public async Task Interrupted_migration_keeps_its_progress_and_sends_no_deleted_file()
    {
        await RunAsync(BuiltIn);
        File.Delete(Path.Combine(_folder, "0.md"));
        var remote = await RemoteAsync();
        await new CollectionVersions(server.Client, _alias).OpenAsync(remote, refit: false, default); // a crash before the switch
        _mock.Model = text => _mock.Requests.Count > 1 ? [1] : server.Model.Vector(text);
        await Assert.ThrowsAsync<MiniMilvusException>(() => RunAsync(remote));
        _mock.Model = server.Model.Vector;
        Assert.Equal((0, Files - 1 - 63), (await RunAsync(BuiltIn), await RunAsync(remote)));
    }

    private Task<StoredModel[]> KeptAsync() => new CollectionVersions(server.Client, $"{_alias}_kept").AllAsync(default);

    private Task<Embedder> RemoteAsync(string path = "/v1/", string prefix = "") =>
        Embedder.RemoteAsync(_endpoints, new Uri(_mock.Address, path), "tiny", 64, default, passagePrefix: prefix);

    /// <summary>Also checks that every passage ends up with this model's vector.</summary>
    private async Task<int> RunAsync(Embedder embedder, bool refit = false)
    {
        _mock.Requests.Clear();
        using var library = await server.OpenAsync(_alias, refit: refit, embedder: embedder);
        await library.AddFolderAsync(_folder, null, default);
        var model = embedder.IsBuiltIn ? _local.Vector : _mock.Model!;
        Assert.All(await new PassageStore(server.Client.GetCollection(_alias)).ScanPassagesAsync(default).ToListAsync(), p => Assert.Equal(
            model(embedder.Prefixes.Passage + PassageEmbedder.TextOf(p.Passage)), p.Vector.ToArray(), (a, b) => Math.Abs(a - b) < 1e-5));
        return _mock.Requests.SelectMany(r => r.Body.GetProperty("input").EnumerateArray()).Count(t => t.GetString() != ModelProbe.Text);
    }
}
