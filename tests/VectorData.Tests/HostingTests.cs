using Microsoft.Extensions.AI;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.SemanticKernel;
using Microsoft.SemanticKernel.Data;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class HostingTests(Database db)
{
    [Theory]
    [InlineData(ServiceLifetime.Singleton, null)]
    [InlineData(ServiceLifetime.Scoped, null)]
    [InlineData(ServiceLifetime.Scoped, "key")]
    public void Abstractions_resolve_to_one_object_per_lifetime(ServiceLifetime lifetime, string? key)
    {
        using var provider = new ServiceCollection().AddSingleton(db.Client)
            .AddKeyedMilvusVectorStore(key, lifetime: lifetime)
            .AddKeyedMilvusCollection<long, Note>(key, "notes", lifetime: lifetime)
            .BuildServiceProvider(validateScopes: true);
        using IServiceScope first = provider.CreateScope(), second = provider.CreateScope();

        var notes = Get<MilvusCollection<long, Note>>(first);
        Assert.Same(notes, Get<VectorStoreCollection<long, Note>>(first));
        Assert.Same(notes, Get<IVectorSearchable<Note>>(first));
        Assert.Same(notes, Get<IKeywordHybridSearchable<Note>>(first));
        Assert.Same(Get<MilvusVectorStore>(first), Get<VectorStore>(first));
        Assert.Equal(lifetime == ServiceLifetime.Singleton, notes == Get<IVectorSearchable<Note>>(second));
        Assert.Same(db.Client, notes.GetService(typeof(MilvusClient)));

        T Get<T>(IServiceScope scope)
            where T : notnull => scope.ServiceProvider.GetRequiredKeyedService<T>(key);
    }

    [Fact]
    public async Task Endpoint_gets_one_connection_that_the_container_closes()
    {
        // The client connects lazily, and it is disposed before its only call.
        var provider = new ServiceCollection().AddSingleton(db.Client)
            .AddMilvusVectorStore(new Uri("http://localhost"), lifetime: ServiceLifetime.Transient).BuildServiceProvider();
        var client = (MilvusClient)provider.GetRequiredService<VectorStore>().GetService(typeof(MilvusClient))!;

        Assert.NotSame(db.Client, client);
        Assert.Same(client, provider.GetRequiredService<VectorStore>().GetService(typeof(MilvusClient)));
        await provider.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => client.ListCollectionsAsync());
    }

    [Fact]
    public async Task Keyed_registration_prefers_the_client_and_generator_with_its_key()
    {
        using var unkeyed = new MilvusClient("localhost");
        var generator = new LetterCounter("ab");
        await using var provider = new ServiceCollection()
            .AddSingleton(unkeyed).AddSingleton<IEmbeddingGenerator>(new LetterCounter("xyz"))
            .AddKeyedSingleton("key", db.Client).AddKeyedSingleton<IEmbeddingGenerator>("key", generator)
            .AddKeyedMilvusVectorStore("key", new() { EmbeddingGenerator = null }).BuildServiceProvider();

        var passages = provider.GetRequiredKeyedService<VectorStore>("key").GetCollection<Guid, Passage>(db.NewName());
        Assert.Same(db.Client, passages.GetService(typeof(MilvusClient)));
        await passages.EnsureCollectionExistsAsync();
        await passages.UpsertAsync(new Passage { Text = "a" });
        Assert.NotEmpty(generator.BatchSizes);
    }

#pragma warning disable SKEXP0001 // Semantic Kernel marks its text search as experimental.
    [Fact]
    public async Task Semantic_Kernel_searches_a_collection_from_a_prompt_template()
    {
        var builder = Kernel.CreateBuilder();
        builder.Services.AddSingleton(db.Client)
            .AddSingleton<IEmbeddingGenerator<string, Embedding<float>>>(new LetterCounter("ox"))
            .AddMilvusCollection<Guid, Passage>(db.NewName());
        var kernel = builder.Build();
        var passages = kernel.GetRequiredService<VectorStoreCollection<Guid, Passage>>();
        await passages.EnsureCollectionExistsAsync();
        await passages.UpsertAsync([new() { Text = "A fox hunts.", Source = "a.md" }, new() { Text = "Owls hoot.", Source = "b.md" }]);

        var search = new VectorStoreTextSearch<Passage>(kernel.GetRequiredService<IVectorSearchable<Passage>>());
        kernel.Plugins.Add(search.CreateWithSearch("Notes"));
        var prompt = new KernelPromptTemplateFactory().Create(new("Context: {{Notes.Search $question count='1'}}"));
        Assert.Equal("Context: A fox hunts.", await prompt.RenderAsync(kernel, new() { ["question"] = "fox" }));

        var filtered = await ((ITextSearch<Passage>)search).GetTextSearchResultsAsync("fox", new() { Filter = p => p.Source == "b.md" });
        Assert.Equal("Owls hoot.", (await filtered.Results.SingleAsync()).Value);
    }
#pragma warning restore SKEXP0001
}
