using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Proxy.Access;
using WireSchema = MiniMilvus.Contracts.Wire.Schema.CollectionSchema;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Converts the JSON of a REST write with a given schema. Null if it does not fit.</summary>
internal delegate IMessage? RequestConverter(WireSchema schema);

/// <summary>
/// One insert, upsert or delete. A repeat is normally recognized when it is appended. But its name may now refer to another collection, or
/// it may be rejected before it reaches the shards. In both cases this class looks up the receipts of the first attempt (S14).
/// </summary>
/// <param name="convert">Null for a gRPC call.</param>
internal sealed class WriteCall(
    string database, IMessage request, IdempotencyKey? key, RequestConverter? convert, Func<CollectionRecord, bool> mayRepeatIn,
    FormerOwners owners, IWriteClient streaming)
{
    private ulong? _fingerprint;
    private KeyedRequest? _attempt;

    public string Database => database;

    private string Name => AccessTarget.NameIn(request);

    private bool IsReplacement => request is UpsertRequest { HasReplaceFilter: true };

    /// <summary>Runs the handler, and replaces its error with the first result if there is one.</summary>
    public async ValueTask<MutationResult> RunAsync(Func<ValueTask<MutationResult>> handle, CancellationToken ct)
    {
        try
        {
            return await handle();
        }
        catch (Exception e) when (e is MiniMilvusException or RpcException && key is { MayBeRepeat: true }
            && _attempt?.IsUnanswered != true)
        {
            foreach (var collection in owners.WithCurrent(database, Name).Where(mayRepeatIn))
            {
                if (await LookUpAsync(collection, ct) is (_, { } first))
                {
                    return first;
                }
            }

            throw;
        }
    }

    /// <summary>Writes to the collection that has the name now, unless a former owner of the name has applied the request.</summary>
    public async ValueTask<MutationResult> ApplyAsync(
        CollectionRecord collection, Func<KeyedRequest?, ValueTask<MutationResult>> write, CancellationToken ct)
    {
        if (key is null)
        {
            return await write(null);
        }

        var attempt = NewAttempt(collection, ct);
        foreach (var former in owners.Of(database, Name).Where(c => key.MayBeRepeat && c.Id != collection.Id && mayRepeatIn(c)))
        {
            if (await LookUpAsync(former, ct) is (true, var first))
            {
                return first ?? throw MiniMilvusException.OutcomeUnknown(ErrorReason.PartlyApplied,
                    $"the request was partly applied to the collection that '{Name}' named before; repeat it with that collection's name");
            }
        }

        var result = await write(_attempt = attempt);
        return attempt.IsRepeat ? Collect(collection, request, attempt).First ?? result : result;
    }

    private async ValueTask<(bool HasRows, MutationResult? First)> LookUpAsync(CollectionRecord collection, CancellationToken ct)
    {
        try
        {
            var attempt = _attempt = NewAttempt(collection, ct);
            var found = await Task.WhenAll(collection.Channels.Select(shard => attempt.LookUpAsync(streaming, shard, ct)));
            return found.Any(receipt => receipt is not null) && Versions(collection, ct).FirstOrDefault().Request is { } sent
                ? Collect(collection, sent, attempt)
                : default;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            return default; // Another request used the key in that collection.
        }
    }

    /// <returns>Whether some rows were applied, and the reply if the whole request was.</returns>
    private (bool HasRows, MutationResult? First) Collect(CollectionRecord collection, IMessage sent, KeyedRequest attempt)
    {
        var (keys, rows) = KeysOf(collection, sent);
        var shardOfRow = keys is null ? attempt.Spread(rows, collection.Channels.Length) : RepeatableIds.ShardsOf(collection, keys);
        var withRows = shardOfRow.Length == 0 || IsReplacement || DocumentRule.Of(collection) is { Name.IsPrimaryKey: false }
            ? collection.Channels
            : [.. shardOfRow.Distinct().Select(s => collection.Channels[s])];
        if (!(key!.IsGenerated ? withRows : collection.Channels).All(attempt.HasReceipt))
        {
            return (withRows.Any(attempt.HasReceipt), null);
        }

        if (sent is DeleteRequest)
        {
            return (true, DeleteHandler.Result(collection, keys?.Count ?? attempt.Results.Sum(DeletePlan.DecodeRows), attempt.Tick));
        }

        var result = InsertHandler.Result(
            RepeatableIds.Restore(attempt, collection, shardOfRow, keys), attempt.Tick, sent is UpsertRequest, attempt.Deleted);
        if (DocumentRule.Of(collection) is not null && !IsReplacement)
        {
            // A request that skipped all of its rows has empty receipts.
            var counts = attempt.Results.Select(VersionedPlan.Decode).OfType<(int Skipped, int Deleted)>().ToList();
            result.DeleteCnt = counts.Sum(count => count.Deleted);
            DocumentVersions.SetSkipped(result, counts.Count == 0 ? rows : counts.Max(count => count.Skipped));
        }

        return (true, result);
    }

    /// <summary>The primary keys in a request, if any, and the number of rows that it sends.</summary>
    private static (Column? Keys, int Rows) KeysOf(CollectionRecord collection, IMessage sent)
    {
        if (sent is DeleteRequest delete)
        {
            var filter = delete.HasVersion ? null : DeleteHandler.TryParse(delete, collection);
            return (filter is null ? null : DeleteHandler.KeysOf(collection, filter), 0);
        }

        var (columns, rows) = sent is InsertRequest insert
            ? (insert.FieldsData, insert.NumRows)
            : (((UpsertRequest)sent).FieldsData, ((UpsertRequest)sent).NumRows);
        var field = collection.Schema.PrimaryKey;
        if (sent is UpsertRequest { HasReplaceFilter: true, NumRows: 0 })
        {
            return (KeyColumns.Of(field, []), 0);
        }

        // The request has not been validated, and a generated key has no fingerprint that would vouch for it.
        return rows > 0 && rows <= sent.CalculateSize()
            ? (columns.FirstOrDefault(c => c.FieldName == field.Name)?.ToColumn(field, (int)rows), (int)rows)
            : throw MiniMilvusException.Invalid($"num_rows: expected the number of rows in the request, found {rows}");
    }

    private KeyedRequest NewAttempt(CollectionRecord collection, CancellationToken ct)
    {
        if (key!.IsGenerated)
        {
            // Such a key is never used with another payload.
            return new(key, 0, new(() => [])) { IsReplacement = IsReplacement };
        }

        var fingerprint = _fingerprint ??= Fingerprint.Of(request, collection);
        var others = Versions(collection, ct).Select(v => Fingerprint.Of(v.Request, v.Collection));
        return new(key, fingerprint, new(() => [.. others.Except([fingerprint])])) { IsReplacement = IsReplacement };
    }

    /// <summary>
    /// The request under the current schema and each earlier one. JSON rows and filters are read differently once a dynamic key has become
    /// a field.
    /// </summary>
    private IEnumerable<(IMessage Request, CollectionRecord Collection)> Versions(CollectionRecord collection, CancellationToken ct)
    {
        var schema = collection.Schema;
        var oldest = convert is null && request is not DeleteRequest ? schema.Version : 0;
        for (var version = schema.Version; version >= oldest; version--)
        {
            ct.ThrowIfCancellationRequested();
            var earlier = schema with { Fields = schema.Fields.RemoveAll(f => f.Since > version) };
            if ((convert is null ? request : convert(earlier.ToWire(collection.Name))) is { } converted)
            {
                yield return (converted, collection with { Schema = earlier });
            }
        }
    }
}
