using System.Collections.ObjectModel;
using System.Runtime.CompilerServices;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <content>Inserts, upserts, deletes, flushes.</content>
public sealed partial class MilvusCollection
{
    /// <summary>Inserts rows, given as columns. When it returns, the rows are durable.</summary>
    public async Task<MutationResult> InsertAsync(
        IReadOnlyList<FieldData> data, string? partitionName = null, CancellationToken cancellationToken = default)
    {
        var request = new InsertRequest { CollectionName = Name, PartitionName = partitionName ?? "", NumRows = RowCount(data) };
        request.FieldsData.AddRange(DynamicColumns.ToWire(data));
        return await WriteAsync(_client.Service.InsertAsync(request, _client.Options(cancellationToken))).ConfigureAwait(false);
    }

    /// <summary>
    /// Replaces rows of a partition by primary key, or inserts them. This is idempotent unless the server generates the keys, in which
    /// case repeating it stores the rows again.
    /// </summary>
    public async Task<MutationResult> UpsertAsync(
        IReadOnlyList<FieldData> data, string? partitionName = null, CancellationToken cancellationToken = default)
    {
        var request = new UpsertRequest { CollectionName = Name, PartitionName = partitionName ?? "", NumRows = RowCount(data) };
        request.FieldsData.AddRange(DynamicColumns.ToWire(data));
        return await WriteAsync(_client.Service.UpsertAsync(request, _client.Options(cancellationToken))).ConfigureAwait(false);
    }

    /// <summary>Deletes the rows that match a filter, for example <c>id in [1, 2]</c>.</summary>
    public Task<MutationResult> DeleteAsync(
        string expression, string? partitionName = null, CancellationToken cancellationToken = default) =>
        DeleteAsync(expression, ReadOnlyDictionary<string, object>.Empty, partitionName, cancellationToken);

    /// <summary>Deletes the rows that match a filter with placeholders, for example <c>id in {ids}</c>.</summary>
    [OverloadResolutionPriority(-1)] // DeleteAsync(expression, null) passes a partition name.
    public Task<MutationResult> DeleteAsync(
        string expression, IDictionary<string, object> filterTemplates, string? partitionName = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(filterTemplates);
        var request = new DeleteRequest { CollectionName = Name, Expr = expression, PartitionName = partitionName ?? "" };
        request.ExprTemplateValues.AddTemplates(filterTemplates);
        return WriteAsync(_client.Service.DeleteAsync(request, _client.Options(cancellationToken)));
    }

    /// <summary>Seals the growing segments and waits until they are written to storage.</summary>
    public async Task<FlushResult> FlushAsync(
        TimeSpan? waitingInterval = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        FlushResult? begun = null;
        await _client.PollAsync(
            async ct =>
            {
                begun ??= await BeginFlushAsync(ct).ConfigureAwait(false);
                var ask = new GetFlushStateRequest { CollectionName = Name, FlushTs = begun.FlushTimestamp };
                ask.SegmentIDs.AddRange(begun.SegmentIds);
                var state = await _client.Service.GetFlushStateAsync(ask, _client.Options(ct)).ConfigureAwait(false);
                return state.Flushed;
            },
            waitingInterval, timeout, $"The flush of {Name}", cancellationToken).ConfigureAwait(false);
        return begun!;
    }

    private async Task<FlushResult> BeginFlushAsync(CancellationToken ct)
    {
        var request = new FlushRequest();
        request.CollectionNames.Add(Name);
        var response = await _client.Service.FlushAsync(request, _client.Options(ct)).ConfigureAwait(false);
        var segments = response.CollSegIDs.TryGetValue(Name, out var ids) ? ids.Data.ToArray() : [];
        return new FlushResult(segments, response.CollFlushTs.TryGetValue(Name, out var timestamp) ? timestamp : 0);
    }

    private async Task<MutationResult> WriteAsync(AsyncUnaryCall<Contracts.Wire.Milvus.MutationResult> call)
    {
        var response = await call.ConfigureAwait(false);
        _client.WroteAt(response.Timestamp);
        return new MutationResult(response);
    }

    private static uint RowCount(IReadOnlyList<FieldData> data)
    {
        ArgumentNullException.ThrowIfNull(data);
        if (data.Count == 0)
        {
            throw new ArgumentException("No columns.", nameof(data));
        }
        var rows = data[0].RowCount;
        var odd = data.FirstOrDefault(d => d.RowCount != rows);
        return odd is null
            ? checked((uint)rows)
            : throw new ArgumentException($"Column {odd.FieldName} has {odd.RowCount} rows, {data[0].FieldName} has {rows}.", nameof(data));
    }
}
