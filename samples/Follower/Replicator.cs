using System.Text.Json;
using Grpc.Core;
using MiniMilvus.Client;
using static MiniMilvus.Client.ChangeOperation;

namespace MiniMilvus.Follower;

/// <summary>Applies a change first and acknowledges it later. A crash in between repeats changes, so each step is idempotent.</summary>
internal sealed class Replicator(MilvusCollection source, string from, MilvusClient target, string to, TextWriter log)
{
    private const int NoCollection = 100, NotLoaded = 101, NoPartition = 200, Invalid = 1100; // Milvus's error codes
    private const string Ttl = "collection.ttl.seconds", MutableKey = "minimilvus.partitionkey.mutable";
    private readonly MilvusCollection _copy = target.GetCollection(source.Name);
    private readonly string _subscription = "follower_" + string.Concat(to.Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_'));
    private bool _isCopying;

    /// <summary>A restored source rejects the token of a change that it has lost. Its stored position would be accepted.</summary>
    private SubscriptionStart _start = SubscriptionStart.Snapshot;

    /// <summary>Returns when the source collection is dropped.</summary>
    public async Task RunAsync(TimeSpan retryDelay, CancellationToken ct)
    {
        for (var needsSnapshot = false; ; await Task.Delay(retryDelay, ct))
        {
            try
            {
                if (needsSnapshot || !await target.HasCollectionAsync(_copy.Name, ct))
                {
                    _start = SubscriptionStart.Snapshot;
                    await source.DropSubscriptionAsync(_subscription, ct);
                }
                needsSnapshot = false;
                await FollowAsync(ct);
                return;
            }
            catch (Exception e) when (e is MilvusException { IsRetriable: true } or MilvusException { IsOutcomeUnknown: true }
                or MilvusException { ErrorCode: NotLoaded }
                or RpcException { StatusCode: not (StatusCode.Unauthenticated or StatusCode.PermissionDenied or StatusCode.Unimplemented) })
            {
                log.WriteLine($"Retrying: {(e as RpcException)?.Status.Detail ?? e.Message}");
            }
            // A change that does not fit the copy calls for a new snapshot. If a snapshot does not fit, another one will not either.
            catch (MilvusException e) when (e.IsTooOld || (!_isCopying && e.ErrorCode is NoCollection or NoPartition or Invalid))
            {
                log.WriteLine($"Starting again from a snapshot: {e.Message}");
                needsSnapshot = _isCopying = true;
            }
        }
    }

    private async Task FollowAsync(CancellationToken ct)
    {
        var fields = (await source.DescribeAsync(ct)).Schema.Fields;
        var (key, hasPartitionKey) = (fields.Single(f => f.IsPrimaryKey).Name, fields.Any(f => f.IsPartitionKey));
        await foreach (var change in source.SubscribeAsync(_start, _subscription, ct))
        {
            _isCopying = change.Source == ChangeSource.Snapshot;
            var partition = hasPartitionKey ? null : change.Partition;
            await (change.Operation switch
            {
                Schema when _isCopying => CreateCopyAsync(change.Schema!, ct),
                Schema => AddFieldsAsync(change.Schema!, ct),
                Insert or Upsert => _copy.UpsertAsync(change.Fields, partition, ct),
                Delete => DeleteAsync(key, (object?)change.Keys.LongIds ?? change.Keys.StringIds!, partition, ct),
                CreatePartition => _copy.CreatePartitionAsync(change.Partition!, ct),
                DropPartition => _copy.DropPartitionAsync(change.Partition!, ct),
                Truncate => _copy.TruncateAsync(ct),
                Drop => _copy.DropAsync(ct),
                Watermark => CopyTimeToLiveAsync(ct),
                _ => throw new InvalidOperationException($"Unknown operation {change.Operation}."),
            });
            _start = SubscriptionStart.After(change.Token);
            // Row changes are frequent, so the next watermark acknowledges them.
            if (_isCopying || change.Operation is not (Insert or Upsert or Delete or Drop))
            {
                await source.AcknowledgeAsync(_subscription, change.Token, ct);
            }
        }
    }

    private async Task CreateCopyAsync(CollectionSchema schema, CancellationToken ct)
    {
        schema.Description = $"Follower's copy from {from}";
        if (await target.HasCollectionAsync(_copy.Name, ct) && (await _copy.DescribeAsync(ct)).Schema.Description != schema.Description)
        {
            await source.DropSubscriptionAsync(_subscription, ct);
            throw new InvalidOperationException($"Collection {_copy.Name} at {to} is not a copy from {from}; it was left unchanged.");
        }
        log.WriteLine($"Copying {_copy.Name} from {from} to {to}");
        var key = schema.Fields.Single(f => f.IsPrimaryKey); // The copy must not generate its own keys.
        schema.Fields[schema.Fields.IndexOf(key)] = !key.AutoId ? key : key.MaxLength is { } length
            ? FieldSchema.CreateVarchar(key.Name, length, isPrimaryKey: true)
            : FieldSchema.Create<long>(key.Name, isPrimaryKey: true);
        await _copy.DropAsync(ct);
        await target.CreateCollectionAsync(_copy.Name, schema, cancellationToken: ct);
        await _copy.AlterAsync(new Dictionary<string, string> { [MutableKey] = "true" }, ct); // The source decides who owns a key.
        foreach (var index in await source.DescribeIndexAsync(cancellationToken: ct))
        {
            var nested = JsonSerializer.Deserialize<Dictionary<string, JsonElement>>(index.Params.GetValueOrDefault("params", "{}"))!;
            var settings = index.Params.UnionBy(nested.ToDictionary(p => p.Key, p => p.Value.ToString()), p => p.Key).ToDictionary();
            await _copy.CreateIndexAsync(index.FieldName, indexName: index.IndexName, extraParams: settings, cancellationToken: ct);
        }
        await _copy.LoadAsync(ct);
    }

    private async Task AddFieldsAsync(CollectionSchema schema, CancellationToken ct)
    {
        var existing = (await _copy.DescribeAsync(ct)).Schema.Fields.Select(f => f.Name);
        foreach (var field in schema.Fields.ExceptBy(existing, f => f.Name))
        {
            await _copy.AddFieldAsync(field, ct);
        }
    }

    /// <summary>Properties have no events. A longer time to live needs a new copy, because this one may have lost rows.</summary>
    private async Task CopyTimeToLiveAsync(CancellationToken ct)
    {
        var (wanted, current) = (SecondsToLive(await source.DescribeAsync(ct)), SecondsToLive(await _copy.DescribeAsync(ct)));
        if (wanted != current)
        {
            await (wanted > current ? _copy.DropAsync(ct) : _copy.AlterAsync(new Dictionary<string, string> { [Ttl] = $"{wanted}" }, ct));
        }
    }

    private static long SecondsToLive(MilvusCollectionDescription collection) =>
        long.TryParse(collection.Properties.GetValueOrDefault(Ttl), out var seconds) && seconds > 0 ? seconds : long.MaxValue;

    private Task<MutationResult> DeleteAsync(string key, object keys, string? partition, CancellationToken ct) =>
        _copy.DeleteAsync($"{key} in {{keys}}", new Dictionary<string, object> { ["keys"] = keys }, partition, ct);
}
