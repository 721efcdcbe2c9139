using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>What is stored outlives the model that embedded it, and the version of the program that wrote it.</summary>
public sealed class CarryOverTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private readonly string _alias = server.NewAlias();

    [Fact]
    public async Task Another_model_takes_over_documents_and_typed_sentences_without_the_files()
    {
        var folder = server.Write(_alias, ("f/a.md", "# Boats\n\nThe red canoe leaks."));
        using (var first = await server.OpenAsync(_alias))
        {
            await first.AddFolderAsync(folder, null, default);
            await first.AddNoteAsync("The paddle hangs behind the zorblatt.", default);
        }
        Directory.Delete(folder, recursive: true);
        var old = await server.Client.DescribeAliasAsync(_alias);

        using var library = await server.OpenAsync(_alias, model: "two");

        Assert.NotEqual(old, await server.Client.DescribeAliasAsync(_alias));
        Assert.False(await server.Client.HasCollectionAsync(old));
        var canoe = await library.AskAsync("Which canoe leaks?", default);
        Assert.Equal("The red canoe leaks.", canoe.Quotes[0].Text);
        var zorblatt = await library.AskAsync("What hangs behind the zorblatt?", default);
        Assert.Equal("The paddle hangs behind the zorblatt.", zorblatt.Quotes[0].Text);
        Assert.Equal("# Boats\n\nThe red canoe leaks.", (await library.OpenAsync(library.Sources[0].Id, "a.md", default))!.Text);
    }

    [Fact]
    public async Task Refit_embeds_everything_again_although_the_model_is_the_same()
    {
        using (var first = await server.OpenAsync(_alias))
        {
            await first.AddFolderAsync(server.Write(_alias, ("f/a.md", "One sentence.")), null, default);
        }
        var before = server.Model.Embedded;
        using (await server.OpenAsync(_alias))
        {
            Assert.Equal(before, server.Model.Embedded);
        }
        using var library = await server.OpenAsync(_alias, refit: true);
        await library.EmbedSelectedAsync(null, default);
        Assert.Equal(before + 1, server.Model.Embedded);
        Assert.Equal("One sentence.", (await library.AskAsync("sentence", default)).Quotes[0].Text);
    }

    [Fact]
    public async Task Store_without_full_text_search_gets_its_words_and_keeps_its_vectors()
    {
        var embedder = server.Model.As("one");
        var current = PassageSchema.For(embedder.Dimension, embedder.ModelHash);
        string[] added = [PassageSchema.Terms, PassageSchema.Words];
        var name = $"{_alias}_0123456789ab";
        await server.Client.CreateCollectionAsync(
            name, new CollectionSchema { Description = current.Description, Fields = [.. current.Fields.ExceptBy(added, f => f.Name)] });
        await server.Client.CreateAliasAsync(name, _alias);
        var passages = await new PassageEmbedder(embedder).EmbedAsync(
            [CarryOver.Note("The red canoe leaks."), CarryOver.Note("The paddle hangs behind the zorblatt.")], default);
        var source = passages[0] with { Passage = CarryOver.Note(new SourceDescription("s", "notes", null, true, 1, []).Encode()) };
        PassageRow[] stored =
        [
            new(PassageStore.IdsOf("s", new("a.md", "hash", 1)).Single(), "s", "a.md", "hash", "document", 1, passages[0]),
            new(PassageStore.IdOfNote(passages[1].Passage.Text), "note", "", "", "note", 1, passages[1]),
            new("source", "(sources)", "s", "", "source", 0, source),
        ];
        await server.Client.GetCollection(name).InsertAsync([.. PassageRow.ToColumns(stored).ExceptBy(added, c => c.FieldName)]);
        var embedded = server.Model.Embedded;

        using var library = await server.OpenAsync(_alias);

        Assert.Equal(embedded, server.Model.Embedded);
        Assert.False(await server.Client.HasCollectionAsync(name));
        Assert.Equal(["The paddle hangs behind the zorblatt."], library.Notes);
        var byWords = await new PassageStore(server.Client.GetCollection(_alias))
            .FindAsync(new float[embedder.Dimension], Question.SearchTextOf("canoe"), ["s"], limit: 1, default, isByWordsOnly: true);
        Assert.Equal("The red canoe leaks.", Assert.Single(byWords).Passage.Text);
        Assert.Equal(passages[0].Vector.ToArray(), byWords[0].Vector.ToArray());
    }

    [Theory]
    [InlineData("text")] // Analyzed all text as English.
    [InlineData("terms")]
    public async Task Store_of_the_previous_layout_is_migrated_with_its_vectors(string analyzed)
    {
        var embedder = server.Model.As("one");
        string[] added = [PassageSchema.HasVector, PassageSchema.Modified, PassageSchema.Properties];
        var schema = new CollectionSchema
        {
            Description = $"passages 2; model={embedder.ModelHash}",
            Fields =
            [
                .. PassageSchema.For(embedder.Dimension, "").Fields.ExceptBy([analyzed, "terms", "words", .. added], f => f.Name),
                FieldSchema.CreateVarchar(analyzed, 65_535, enableAnalyzer: true), FieldSchema.CreateSparseFloatVector("words"),
            ],
        };
        schema.Functions.Add(FunctionSchema.CreateBm25("bm25", analyzed, "words"));
        var name = $"{_alias}_0123456789ab";
        await server.Client.CreateCollectionAsync(name, schema);
        await server.Client.CreateAliasAsync(name, _alias);
        var old = server.Client.GetCollection(name);
        await old.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.Ip);
        await old.CreateIndexAsync("words", IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25);
        var passages = await new PassageEmbedder(embedder).EmbedAsync([CarryOver.Note("市立图书馆九点开门。")], default);
        var source = passages[0] with { Passage = CarryOver.Note(new SourceDescription("s", "notes", null, true, 1, []).Encode()) };
        PassageRow[] stored =
        [
            new(PassageStore.IdsOf("s", new("a.md", "hash", 1)).Single(), "s", "a.md", "hash", "document", 1, passages[0]),
            new("source", "(sources)", "s", "", "source", 0, source),
        ];
        // Two sentences of five characters, each with a two-dimensional vector.
        var units = Convert.ToBase64String([0, 5, 0, 0, 1, 0, 0, 128, 63, 2, 9, 9, 5, 5, 0, 0, 1, 0, 0, 128, 63, 2, 9, 9]);
        await old.InsertAsync(
        [
            .. PassageRow.ToColumns(stored).Where(c => c.FieldName != "units" && schema.Fields.Any(f => f.Name == c.FieldName)),
            FieldData.CreateVarChar("units", [units, ""]),
        ]);
        var embedded = server.Model.Embedded;

        using var library = await server.OpenAsync(_alias);

        Assert.Equal(embedded, server.Model.Embedded);
        Assert.False(await server.Client.HasCollectionAsync(name));
        Assert.Equal("市立图书馆九点开门。", (await library.OpenAsync("s", "a.md", default))!.Text);
        var copy = Assert.Single(await new PassageStore(server.Client.GetCollection(_alias)).PassagesAsync("s", "a.md", default));
        Assert.True(copy.HasVector && copy.Vector.Span.SequenceEqual(passages[0].Vector.Span));
        Assert.Equal(["市立图书馆", "九点开门。"], copy.Passage.Units.Select(copy.Passage.TextOf));
        var query = new QueryParameters { OutputFields = [PassageSchema.Terms], ConsistencyLevel = ConsistencyLevel.Strong };
        var rows = await server.Client.GetCollection(_alias).QueryAsync("source == \"s\"", query);
        Assert.Contains("图书馆", rows.Column<string>(PassageSchema.Terms).Data.Single().Split(' '));
    }

    [Fact]
    public async Task Typed_sentences_of_the_released_layout_survive()
    {
        var old = $"{_alias}_0123456789ab";
        await CreateReleasedAsync(
            old, ("a.md", "document", "A passage of a file."), ("(typed in)", "note", "The spare key is under the zorblatt."));
        await server.Client.CreateAliasAsync(old, _alias);

        using var library = await server.OpenAsync(_alias);

        Assert.NotEqual(old, await server.Client.DescribeAliasAsync(_alias));
        Assert.False(await server.Client.HasCollectionAsync(old));
        var answer = await library.AskAsync("Where is the spare key?", default);
        Assert.Equal("The spare key is under the zorblatt.", answer.Quotes.Single().Text);
    }

    /// <summary>The columns of version 0.1.0.</summary>
    private async Task CreateReleasedAsync(string name, params (string Path, string Kind, string Text)[] rows)
    {
        const int dimension = 8;
        var collection = server.Client.GetCollection(name);
        await server.Client.CreateCollectionAsync(name, new CollectionSchema
        {
            Description = "Passages for retrieval-augmented generation; model=0123456789abcdef",
            Fields =
            {
                FieldSchema.CreateVarchar("id", 1024, isPrimaryKey: true),
                FieldSchema.CreateVarchar("path", 1000),
                FieldSchema.CreateVarchar("file_hash", 64),
                FieldSchema.CreateVarchar("kind", 16),
                FieldSchema.CreateVarchar("heading", 2048),
                FieldSchema.Create<long>("ordinal"),
                FieldSchema.Create<long>("line_start"),
                FieldSchema.Create<long>("line_end"),
                FieldSchema.CreateVarchar("text", 65_535),
                FieldSchema.CreateFloatVector("vector", dimension),
            },
        });
        await collection.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.Ip);
        long[] ones = [.. rows.Select(_ => 1L)];
        await collection.InsertAsync(
        [
            FieldData.CreateVarChar("id", [.. rows.Select(r => r.Path)]),
            FieldData.CreateVarChar("path", [.. rows.Select(r => r.Path)]),
            FieldData.CreateVarChar("file_hash", [.. rows.Select(r => PassageStore.HashOf(r.Text))]),
            FieldData.CreateVarChar("kind", [.. rows.Select(r => r.Kind)]),
            FieldData.CreateVarChar("heading", [.. rows.Select(_ => "")]),
            FieldData.Create("ordinal", ones),
            FieldData.Create("line_start", ones),
            FieldData.Create("line_end", ones),
            FieldData.CreateVarChar("text", [.. rows.Select(r => r.Text)]),
            FieldData.CreateFloatVector("vector", [.. rows.Select(_ => new ReadOnlyMemory<float>([1, .. new float[dimension - 1]]))]),
        ]);
    }
}
