using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Operations;

namespace MiniMilvus.VectorData;

/// <content>Upserts and deletes.</content>
public partial class MilvusCollection<TKey, TRecord>
{
    /// <inheritdoc />
    public override Task UpsertAsync(TRecord record, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(record);
        return UpsertAsync([record], cancellationToken);
    }

    /// <summary>
    /// Inserts or replaces records, and generates the keys that are unset. Of several with the same key, the last one of the highest
    /// version is stored. A large batch is sent in several requests, so a failure can leave a part of it written, but the records of one
    /// version of a document stay together. Repeating the call is safe.
    /// </summary>
    public override async Task UpsertAsync(IEnumerable<TRecord> records, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(records);
        List<TRecord> all = [.. records];
        if (all.Count == 0)
        {
            return;
        }

        // Before the embeddings are generated, which may cost money.
        var documents = await _remote.RunAsync("Upsert", _ => _setup.CheckUpsertAsync(cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        var batch = new UpsertBatch(_mapper, documents, all, _options.KeyGenerator);
        await batch.ResolveZeroKeysAsync(_integerKeys, cancellationToken).ConfigureAwait(false);
        await batch.GenerateEmbeddingsAsync(cancellationToken).ConfigureAwait(false);
        await _remote.RunAsync(
            "Upsert", _ => _models.CheckWriteAsync("Upsert", batch.Models, batch.EmbeddedFields, cancellationToken), cancellationToken)
            .ConfigureAwait(false);

        // Last, so that other processes have little time to take the same keys.
        await batch.GenerateKeysAsync(_integerKeys, cancellationToken).ConfigureAwait(false);
        foreach (var columns in batch.Requests())
        {
            await _remote.RunAsync("Upsert", c => c.UpsertAsync(columns, cancellationToken: cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        }
    }

    /// <inheritdoc />
    public override Task DeleteAsync(TKey key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        return DeleteAsync([key], cancellationToken);
    }

    /// <inheritdoc />
    public override async Task DeleteAsync(IEnumerable<TKey> keys, CancellationToken cancellationToken = default)
    {
        foreach (var page in EncodeKeys(keys).Chunk(RemoteCollection.PageRows))
        {
            await _remote.DeleteAsync(FilterTemplate.All.WithKeys(_mapper.Key, page), cancellationToken).ConfigureAwait(false);
        }
    }

    private List<object> EncodeKeys(IEnumerable<TKey> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return [.. keys.Select(key => _mapper.Key.Encode(key)!).Distinct()];
    }
}
