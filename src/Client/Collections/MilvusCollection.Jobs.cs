using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <content>Starts compactions and import jobs.</content>
public sealed partial class MilvusCollection
{
    /// <summary>Starts to merge segments and erase deleted and expired rows. The erasure can continue after the compaction.</summary>
    /// <returns>The id for <see cref="MilvusClient.WaitForCompactionAsync"/>.</returns>
    public async Task<long> CompactAsync(CancellationToken cancellationToken = default)
    {
        var response = await _client.Service.ManualCompactionAsync(
            new ManualCompactionRequest { CollectionName = Name }, _client.Options(cancellationToken)).ConfigureAwait(false);
        return response.CompactionID;
    }

    /// <summary>Starts a job that loads files on the server. All of its rows become visible together.</summary>
    /// <param name="files">Paths relative to the server's folder <c>import</c>.</param>
    /// <param name="parameters">The partition, the options and an idempotency key.</param>
    /// <param name="cancellationToken">Cancels the request, but not a job that has started.</param>
    /// <returns>The id for <see cref="MilvusClient.WaitForImportAsync"/>.</returns>
    public async Task<long> ImportAsync(
        IEnumerable<string> files, ImportParameters? parameters = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(files);
        parameters ??= new();
        var request = new ImportRequest { CollectionName = Name, PartitionName = parameters.PartitionName ?? "", Files = { files } };
        request.Options.AddRange(parameters.Options.Select(o => new Contracts.Wire.Common.KeyValuePair { Key = o.Key, Value = o.Value }));
        var options = WriteOptions(parameters.IdempotencyKey, cancellationToken);
        var response = await _client.Service.ImportAsync(request, options).ConfigureAwait(false);
        return response.Tasks.Single();
    }
}
