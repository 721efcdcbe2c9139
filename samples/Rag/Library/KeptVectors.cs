using System.Numerics.Tensors;
using MiniMilvus.Client;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Store;
using static MiniMilvus.Rag.Store.PassageSchema;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// An endpoint's vectors may have cost money, so they outlive a switch to another model. They are kept in a collection without text,
/// under the hash of the text that was embedded, until the model returns.
/// </summary>
internal sealed class KeptVectors(MilvusClient client, string alias, Embedder embedder)
{
    private const int RowsAtOnce = 256, Samples = 3;

    /// <summary>Stricter than the probe, because another passage prefix changes a vector only slightly.</summary>
    private const float SimilarityMin = 0.999f;

    private readonly CollectionVersions _collections = new(client, $"{alias}_kept");
    private readonly AsyncGate _turn = new();
    private List<StoredModel>? _usable;

    /// <summary>Safe to repeat after a crash.</summary>
    public async Task SaveAsync(StoredModel old, CancellationToken ct)
    {
        if (!CanCopy(old.Schema.Description) || HasModel(old.Schema.Description, Embedder.BuiltInHash))
        {
            return;
        }
        var model = old.Schema.Description + string.Concat(old.Properties.Values.Order(StringComparer.Ordinal));
        var kept = client.GetCollection(CollectionName($"{alias}_kept", model, after: null));
        if (!await client.HasCollectionAsync(kept.Name, ct))
        {
            var schema = For(old.Dimension, "");
            schema = new() { Description = old.Schema.Description, Fields = [.. schema.Fields.Where(f => f.Name is Id or Vector)] };
            await client.CreateCollectionAsync(kept.Name, schema, ConsistencyLevel.Strong, cancellationToken: ct);
        }
        await (old.Properties.Count > 0 ? kept.AlterAsync(old.Properties, ct) : Task.CompletedTask);
        var passages = (await CollectionVersions.ReadAsync(old, ct)).ScanPassagesAsync(ct);
        await foreach (var part in passages.Where(p => p.HasVector && p.Passage.CleanText.Length > 0).DistinctBy(KeyOf).Chunk(RowsAtOnce))
        {
            var vectors = FieldData.CreateFloatVector(Vector, [.. part.Select(p => p.Vector)]);
            await kept.UpsertAsync([FieldData.CreateVarChar(Id, [.. part.Select(KeyOf)]), vectors], cancellationToken: ct);
        }
    }

    public async Task ClearAsync(CancellationToken ct) =>
        await Task.WhenAll((await _collections.AllAsync(ct)).Select(kept => kept.Collection.DropAsync(ct)));

    /// <summary>Deletes the vectors of text that has left the store, and those that are back in it.</summary>
    public async Task PruneAsync(PassageStore store, CancellationToken ct)
    {
        foreach (var kept in await _collections.AllAsync(ct))
        {
            var isInUse = kept.Is(embedder);
            var needed = await store.ScanPassagesAsync(ct).Where(p => !isInUse || !p.HasVector).Select(KeyOf).ToHashSetAsync(null, ct);
            var keys = (await ReadAsync(kept, "", Id, ct)).SelectMany(page => page.Column<string>(Id).Data).ToList();
            foreach (var part in keys.Except(needed).Chunk(RowsAtOnce))
            {
                await kept.Collection.DeleteAsync(PassageStore.In(Id, part), cancellationToken: ct);
            }
            await (needed.Overlaps(keys) ? kept.Collection.ReleaseAsync(ct) : kept.Collection.DropAsync(ct));
        }
        _usable = null;
    }

    /// <summary>The kept vectors of the current model, by text.</summary>
    public async Task<Dictionary<string, ReadOnlyMemory<float>>> FindAsync(IEnumerable<string> texts, CancellationToken ct)
    {
        using var turn = await _turn.EnterAsync(ct);
        _usable ??= [.. (await _collections.AllAsync(ct)).Where(kept => kept.MayBe(embedder) && !embedder.IsBuiltIn)];
        var (byKey, vectors) = (texts.Distinct().ToDictionary(PassageStore.HashOf), new Dictionary<string, ReadOnlyMemory<float>>());
        foreach (var kept in _usable.Where(_ => byKey.Count > 0).ToList())
        {
            var found = (await ReadAsync(kept, PassageStore.In(Id, byKey.Keys), Vector, ct)).SelectMany(page => page.Column<string>(Id).Data
                .Zip(page.OfType<FloatVectorFieldData>().Single().Data, (key, vector) => (Text: byKey[key], Vector: vector))).ToList();
            if (found.Count > 0 && !kept.Is(embedder))
            {
                // The model may have a new name, or an earlier release recorded it under another address. Only a comparison tells.
                var samples = found.OrderBy(f => f.Text.Length).Take(Samples).ToList();
                var fresh = await embedder.EmbedAsync(samples.Select(s => s.Text), ct);
                if (!samples.Zip(fresh).Any(pair => TensorPrimitives.Dot(pair.First.Vector.Span, pair.Second.Span) >= SimilarityMin))
                {
                    _usable.Remove(kept);
                    continue;
                }
                await kept.AdoptAsync(embedder, ct);
            }
            found.ForEach(f => vectors[f.Text] = f.Vector);
        }
        return vectors;
    }

    private static string KeyOf(StoredPassage stored) => PassageStore.HashOf(PassageEmbedder.TextOf(stored.Passage));

    private static async Task<List<IReadOnlyList<FieldData>>> ReadAsync(StoredModel kept, string filter, string field, CancellationToken ct)
    {
        await CollectionVersions.EnsureIndexAsync(kept.Collection, Vector, IndexType.Flat, SimilarityMetricType.Ip, parameters: null, ct);
        await CollectionVersions.LoadAsync(kept.Collection, ct);
        return await new PassageStore(kept.Collection).ScanAsync(filter, [field], RowsAtOnce, ct).ToListAsync(ct);
    }
}
