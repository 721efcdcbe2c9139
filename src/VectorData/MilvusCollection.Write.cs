using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Operations;

namespace MiniMilvus.VectorData;

/// <content>Upserts and deletes.</content>
public partial class MilvusCollection<TKey, TRecord>
{
    private bool _hasWarnedOfUnsetKeys;

    /// <inheritdoc />
    public override Task UpsertAsync(TRecord record, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(record);
        return UpsertAsync([record], cancellationToken);
    }

    /// <summary>
    /// Inserts or replaces records. If several have the same key, the last one is stored. A large batch is sent in several requests, so
    /// a failure can leave a part of it written. Repeating the call is safe.
    /// </summary>
    public override async Task UpsertAsync(IEnumerable<TRecord> records, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(records);
        var batch = new UpsertBatch(_mapper, records, _options.KeyGenerator);
        if (batch.IsEmpty)
        {
            return;
        }

        if (batch.RepeatsUnsetKey && !Interlocked.Exchange(ref _hasWarnedOfUnsetKeys, true))
        {
            _client.Warn($"Collection '{Name}': several records of one upsert have the key 0, so only the last is stored. "
                + "Integer keys are not generated; set them, or use Guid keys.");
        }

        // Before the embeddings are generated, which may cost money.
        await _remote.RunAsync("Upsert", _ => _setup.CheckSchemaOnceAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
        await batch.GenerateEmbeddingsAsync(cancellationToken).ConfigureAwait(false);
        foreach (var field in _mapper.Vectors.Where(_ => _options.ProbeEmbeddingModel))
        {
            if (await EmbeddingProbe.OfAsync(field, cancellationToken).ConfigureAwait(false) is { } probe)
            {
                batch.Models.Add(new(field, Probe: probe));
            }
        }

        await _remote.RunAsync("Upsert", _ => _models.CheckWriteAsync("Upsert", batch.Models, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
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
