using System.Globalization;
using System.Runtime.CompilerServices;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <content>Inserts, upserts, deletes, flushes.</content>
public sealed partial class MilvusCollection
{
    /// <summary>Inserts rows, given as columns. A row replaces the row with the same key. When it returns, the rows are durable.</summary>
    public Task<MutationResult> InsertAsync(
        IReadOnlyList<FieldData> data, string? partitionName = null, CancellationToken cancellationToken = default) =>
        InsertAsync(data, new InsertParameters { PartitionName = partitionName }, cancellationToken);

    /// <inheritdoc cref="InsertAsync(IReadOnlyList{FieldData}, string?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // A second argument of null is a partition name.
    public async Task<MutationResult> InsertAsync(
        IReadOnlyList<FieldData> data, InsertParameters parameters, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(parameters);
        var request = new InsertRequest { CollectionName = Name, PartitionName = parameters.PartitionName ?? "", NumRows = RowCount(data) };
        request.FieldsData.AddRange(DynamicColumns.ToWire(data));
        var options = WriteOptions(parameters.IdempotencyKey, cancellationToken);
        return await WriteAsync(_client.Service.InsertAsync(request, options)).ConfigureAwait(false);
    }

    /// <summary>
    /// Replaces rows of a partition by primary key, or inserts them. This is idempotent unless the server generates the keys, in which
    /// case repeating it stores the rows again.
    /// </summary>
    public Task<MutationResult> UpsertAsync(
        IReadOnlyList<FieldData> data, string? partitionName = null, CancellationToken cancellationToken = default) =>
        UpsertAsync(data, new UpsertParameters { PartitionName = partitionName }, cancellationToken);

    /// <summary>An upsert that may update only some fields, or replace all rows that pass a filter.</summary>
    [OverloadResolutionPriority(-1)] // A second argument of null is a partition name.
    public async Task<MutationResult> UpsertAsync(
        IReadOnlyList<FieldData> data, UpsertParameters parameters, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(data);
        ArgumentNullException.ThrowIfNull(parameters);
        var request = new UpsertRequest
        {
            CollectionName = Name,
            PartitionName = parameters.PartitionName ?? "",
            PartialUpdate = parameters.PartialUpdate,
        };
        request.ExprTemplateValues.AddTemplates(parameters.FilterTemplates);
        if (parameters.ReplaceFilter is { } filter)
        {
            request.ReplaceFilter = filter;
        }

        // A replacement without rows sends no columns, because an empty column of vectors has no dimension.
        if (!request.HasReplaceFilter || data.Any(column => column.RowCount > 0))
        {
            request.NumRows = RowCount(data);
            request.FieldsData.AddRange(DynamicColumns.ToWire(data));
        }

        var options = WriteOptions(parameters.IdempotencyKey, cancellationToken);
        return await WriteAsync(_client.Service.UpsertAsync(request, options)).ConfigureAwait(false);
    }

    /// <summary>Deletes the rows that match a filter, for example <c>id in [1, 2]</c>.</summary>
    public Task<MutationResult> DeleteAsync(
        string expression, string? partitionName = null, CancellationToken cancellationToken = default) =>
        DeleteAsync(expression, new DeleteParameters { PartitionName = partitionName }, cancellationToken);

    /// <summary>Deletes the rows that match a filter with placeholders, for example <c>id in {ids}</c>.</summary>
    [OverloadResolutionPriority(-1)] // DeleteAsync(expression, null) passes a partition name.
    public Task<MutationResult> DeleteAsync(
        string expression, IDictionary<string, object> filterTemplates, string? partitionName = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(filterTemplates);
        var parameters = new DeleteParameters { PartitionName = partitionName, FilterTemplates = filterTemplates };
        return DeleteAsync(expression, parameters, cancellationToken);
    }

    /// <summary>Deletes the rows that match a filter.</summary>
    [OverloadResolutionPriority(-2)]
    public Task<MutationResult> DeleteAsync(string expression, DeleteParameters parameters, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(parameters);
        var request = new DeleteRequest { CollectionName = Name, Expr = expression, PartitionName = parameters.PartitionName ?? "" };
        request.ExprTemplateValues.AddTemplates(parameters.FilterTemplates);
        if (parameters.Version is { } version)
        {
            request.Version = TextOf(version);
        }

        return WriteAsync(_client.Service.DeleteAsync(request, WriteOptions(parameters.IdempotencyKey, cancellationToken)));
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

    private CallOptions WriteOptions(string? idempotencyKey, CancellationToken ct)
    {
        var options = _client.Options(ct);
        if (idempotencyKey is null)
        {
            return options;
        }

        // The server would take an empty key for none, and a header cannot hold other characters.
        if (string.IsNullOrWhiteSpace(idempotencyKey) || idempotencyKey.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            throw new ArgumentException($"IdempotencyKey: expected printable ASCII characters, found '{idempotencyKey}'.");
        }

        return options.WithHeaders([.. options.Headers ?? Metadata.Empty, new Metadata.Entry(IdempotencyHeaders.Key, idempotencyKey)]);
    }

    private static string TextOf(DocumentVersion version) => version switch
    {
        long number => number.ToString(CultureInfo.InvariantCulture),
        DateTimeOffset time => time.ToString("O", CultureInfo.InvariantCulture),
        null => throw new ArgumentException("Version: expected a number or a time, found neither."),
    };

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
