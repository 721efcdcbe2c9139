using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Tests;

public sealed class JsonIndexTests : IAsyncLifetime
{
    private readonly World _world = new();
    private CoordinatorRole _role = null!;

    public async ValueTask InitializeAsync()
    {
        _role = await _world.StartAsync();
        var books = World.Collection("books");
        var doc = new FieldSchema { Id = default, Name = "doc", Type = DataType.Json };
        await _role.ExecuteAsync(books with { Schema = books.Schema with { Fields = books.Schema.Fields.Add(doc) } }, default);
    }

    public ValueTask DisposeAsync()
    {
        _world.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Each_normalized_path_has_one_index_named_after_it()
    {
        foreach (var path in new[] { "doc['a']", "doc[\"a\"]", "doc", "", "doc['a'][0]", "doc['a/0']" })
        {
            await CreateAsync($"json_path={path} json_cast_type=double");
        }

        Assert.Equal(["doc/a", "doc", "doc/a/0", "doc/a~10"], await NamesAsync());
    }

    [Theory]
    [InlineData("json_path=doc['a'] json_cast_type=varchar", "at most one distinct index")]
    [InlineData("json_path=doc['b'] json_cast_type=banana", "json_cast_type: expected one of")]
    [InlineData("json_path=doc['b'] json_cast_type=varchar json_cast_function=STRING_TO_DOUBLE", "expected STRING_TO_DOUBLE with")]
    [InlineData("json_path=other['b']", "json_path: expected a path into field 'doc'")]
    [InlineData("json_path=doc['b'", "json_path: expected a path into field 'doc'")]
    [InlineData("index_type=NGRAM json_cast_type=double min_gram=2 max_gram=3", "only supports VARCHAR")]
    [InlineData("index_type=NGRAM json_cast_type=varchar min_gram=2", "both min_gram and max_gram")]
    [InlineData("index_type=NGRAM json_cast_type=varchar min_gram=4 max_gram=3", "invalid min_gram or max_gram")]
    public async Task Conflicting_or_invalid_index_is_rejected(string parameters, string reason)
    {
        await CreateAsync("json_path=doc['a'] json_cast_type=double");
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => CreateAsync(parameters));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.Equal(["doc/a"], await NamesAsync());
    }

    [Fact]
    public async Task Indexes_stored_by_earlier_releases_keep_their_names_and_repeating_their_creation_succeeds()
    {
        (string Name, string Parameters)[] stored =
        [
            ("doc", "json_path=doc['a'] json_cast_type=banana"),
            ("doc[\"a\"]", "json_path=doc[\"a\"] json_cast_type=double"),
            ("/b", "json_path=/b"),
        ];
        var books = (await _world.FindAsync("books"))!;
        var indexes = stored.Select((index, i) => new IndexRecord
        {
            Id = 900 + i,
            Name = index.Name,
            Field = books.Schema.Find("doc")!.Id,
            IndexType = IndexKind.Auto,
            Metric = MetricType.Cosine,
            Params = Parse(index.Parameters),
        });
        var record = CatalogCodec.Encode(books with { Indexes = [.. indexes] });
        await _world.Meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Collection(books.Id), record)], default);
        foreach (var (name, parameters) in stored)
        {
            await CreateAsync(parameters);
            await CreateAsync(parameters, name);
        }

        Assert.Equal(stored.Select(index => index.Name), await NamesAsync());
    }

    [Fact]
    public async Task Unnamed_index_also_answers_to_the_default_name_of_earlier_releases()
    {
        await CreateAsync("json_path=doc['n']", "named");
        foreach (var key in "abc")
        {
            await CreateAsync($"json_path=doc['{key}']");
        }

        await _role.ExecuteAsync(new DropIndex("default", "books", "", "doc['c']"), default);
        await _role.ExecuteAsync(new DropIndex("default", "books", "", "doc"), default);
        Assert.Equal(["named", "doc/b"], await NamesAsync());
    }

    private static ImmutableSortedDictionary<string, string> Parse(string parameters) =>
        parameters.Split(' ').Select(pair => pair.Split('=')).ToImmutableSortedDictionary(pair => pair[0], pair => pair[1]);

    private async Task CreateAsync(string parameters, string name = "") =>
        await _role.ExecuteAsync(new CreateIndex("default", "books", "doc", name, Parse(parameters)), default);

    private async Task<IEnumerable<string>> NamesAsync() => (await _world.FindAsync("books"))!.Indexes.Select(i => i.Name);
}
