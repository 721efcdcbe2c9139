using MiniMilvus.Client;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Store;

/// <summary>A collection's record of the model that produced its vectors. Collections of earlier releases lack the properties.</summary>
internal sealed record StoredModel(MilvusCollection Collection, CollectionSchema Schema, Dictionary<string, string> Properties)
{
    private const string Probe = "rag.embedding_probe", Identity = "rag.embedding_model";

    public int Dimension => Schema.Fields.Single(f => f.Name == PassageSchema.Vector).Dimension ?? 0;

    public static async Task<StoredModel> OfAsync(MilvusCollection collection, CancellationToken ct)
    {
        var found = await collection.DescribeAsync(ct);
        return new(collection, found.Schema, found.Properties.Where(p => p.Key is Probe or Identity).ToDictionary());
    }

    public bool MayBe(Embedder embedder) => Dimension == embedder.Dimension
        && (!Properties.TryGetValue(Probe, out var probe) || embedder.Probe?.Matches(ModelProbe.Parse(probe)) == true);

    public bool Is(Embedder embedder) => MayBe(embedder)
        && (Properties.GetValueOrDefault(Identity) == embedder.Identity || PassageSchema.HasModel(Schema.Description, embedder.ModelHash));

    /// <summary>Records that the vectors are this model's, so that it is recognized at any address.</summary>
    public async Task AdoptAsync(Embedder embedder, CancellationToken ct)
    {
        if (embedder.Probe is { } probe && Properties.GetValueOrDefault(Identity) != embedder.Identity)
        {
            Properties[Identity] = embedder.Identity;
            Properties.TryAdd(Probe, probe.Encode());
            await Collection.AlterAsync(Properties, ct);
        }
    }
}
