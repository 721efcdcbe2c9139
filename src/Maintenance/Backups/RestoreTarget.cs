using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// The server that a collection is restored into, through the API that every client uses. Errors: as the server says, with its
/// address; OutcomeUnknown: no answer.
/// </summary>
public sealed class RestoreTarget(CallInvoker invoker, string address, string database, TimeProvider time)
{
    /// <summary>Milvus's code of "it may have happened or not".</summary>
    private const int TimeoutCode = 10001;

    /// <summary>Milvus's codes for an unsupported index, a duplicate index, an invalid parameter and an unsupported feature.</summary>
    private static readonly int[] s_validationCodes = [701, 702, 1100, 3000];
    private static readonly TimeSpan CallTime = TimeSpan.FromMinutes(2);

    /// <summary>So long the server may say "no room", or come no further with loading.</summary>
    private static readonly TimeSpan StallMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan LoadPollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(2);
    private readonly MilvusService.MilvusServiceClient _service = new(invoker);

    public async Task<IReadOnlyList<string>> CollectionsAsync(CancellationToken ct)
    {
        var show = new ShowCollectionsRequest { DbName = database };
        var answer = await CallAsync(o => _service.ShowCollectionsAsync(show, o), r => r.Status, ct);
        return answer.CollectionNames;
    }

    public async Task<bool> HasAsync(string name, CancellationToken ct)
    {
        var has = new HasCollectionRequest { DbName = database, CollectionName = name };
        return (await CallAsync(o => _service.HasCollectionAsync(has, o), r => r.Status, ct)).Value;
    }

    internal Task<DescribeCollectionResponse> DescribeAsync(string name, CancellationToken ct) =>
        CallAsync(o => _service.DescribeCollectionAsync(new() { DbName = database, CollectionName = name }, o), r => r.Status, ct);

    /// <param name="name">The name to give it, instead of the one in the record.</param>
    /// <param name="collection">Its schema, partitions and indexes.</param>
    /// <param name="more">
    /// Properties in addition to its own. The time to live is omitted: rows must not expire before they are counted.
    /// </param>
    internal async Task CreateAsync(
        string name, CollectionRecord collection, IEnumerable<KeyValuePair<string, string>> more, int shards, CancellationToken ct)
    {
        var create = new CreateCollectionRequest
        {
            DbName = database,
            CollectionName = name,
            Schema = collection.Schema.ToWire(name).ToByteString(),
            ShardsNum = shards,
            ConsistencyLevel = (ConsistencyLevel)collection.Consistency,
        };
        create.Properties.AddPairs(collection.Properties.Remove(TimeToLive.Property).SetItems(more));
        await CallAsync(o => _service.CreateCollectionAsync(create, o), s => s, ct);
        var partitions = collection.Partitions.Where(
            p => p.State == DdlState.Created && !p.Id.IsPart && p.Name != CollectionRecord.DefaultPartition);
        foreach (var partition in partitions)
        {
            await CreatePartitionAsync(name, partition.Name, ct);
        }

        foreach (var index in collection.Indexes)
        {
            await CreateIndexAsync(name, collection.Schema, index, ct);
        }
    }

    internal async Task<IReadOnlyList<string>> PartitionsAsync(string name, CancellationToken ct)
    {
        var show = new ShowPartitionsRequest { DbName = database, CollectionName = name };
        return (await CallAsync(o => _service.ShowPartitionsAsync(show, o), r => r.Status, ct)).PartitionNames;
    }

    internal Task CreatePartitionAsync(string name, string partition, CancellationToken ct)
    {
        var request = new CreatePartitionRequest { DbName = database, CollectionName = name, PartitionName = partition };
        return CallAsync(o => _service.CreatePartitionAsync(request, o), s => s, ct);
    }

    internal Task CreateIndexAsync(string name, Core.Schema.CollectionSchema schema, IndexRecord index, CancellationToken ct)
    {
        var request = new CreateIndexRequest
        {
            DbName = database, CollectionName = name, FieldName = schema.Find(index.Field)!.Name, IndexName = index.Name,
        };
        request.ExtraParams.AddPairs(index.Params);
        return CallAsync(o => _service.CreateIndexAsync(request, o), s => s, ct);
    }

    /// <summary>
    /// Waits while the server says "not now, nothing happened" (it has no room, say); what may have happened is not repeated.
    /// </summary>
    /// <returns>The timestamp of the last commit.</returns>
    public async Task<Timestamp> InsertAsync(
        string name, string partition, Core.Schema.CollectionSchema schema, RowBatch rows, CancellationToken ct)
    {
        var request = new InsertRequest { DbName = database, CollectionName = name, PartitionName = partition, NumRows = (uint)rows.Count };
        request.Base = RestoredRows.Mark();
        foreach (var column in rows.Columns)
        {
            var field = schema.Find(column.Field)
                ?? throw MiniMilvusException.Corrupted($"expected only columns of schema fields, found a column of field {column.Field}");
            request.FieldsData.AddPart(column.ToInsert(field), field);
        }

        return new Timestamp((await InsertAsync(request, ct)).Timestamp);
    }

    internal Task<MutationResult> InsertAsync(InsertRequest request, CancellationToken ct) => SendAsync(request, request.NumRows, ct);

    /// <summary>Marks the insert as a dry run, and returns the number of rows that it would replace.</summary>
    internal async Task<long> CheckAsync(InsertRequest request, CancellationToken ct)
    {
        DryRun.Mark(request);
        return (await SendAsync(request, rowsInserted: 0, ct)).DeleteCnt;
    }

    private async Task<MutationResult> SendAsync(InsertRequest request, long rowsInserted, CancellationToken ct)
    {
        var began = time.GetTimestamp();
        for (var backoff = new Backoff(time, TimeSpan.FromMilliseconds(50), PauseMax); ;)
        {
            var answer = await AnswerAsync(o => _service.InsertAsync(request, o), ct);
            if (!answer.Status.Retriable || time.GetElapsedTime(began) > StallMax)
            {
                Require(answer.Status);
                if (answer.InsertCnt != rowsInserted)
                {
                    throw MiniMilvusException.Internal(
                        $"server {address}: expected {rowsInserted} rows inserted, found {answer.InsertCnt}");
                }

                return answer;
            }

            await backoff.WaitAsync(ct);
        }
    }

    /// <summary>Returns when all of it can be searched.</summary>
    public async Task LoadAsync(string name, CancellationToken ct)
    {
        var load = new LoadCollectionRequest { DbName = database, CollectionName = name };
        await CallAsync(o => _service.LoadCollectionAsync(load, o), s => s, ct);
        await LoadedAsync(name, ct);
    }

    /// <summary>The same for a collection of which not every partition is to be loaded for ever.</summary>
    public async Task LoadPartitionsAsync(string name, IEnumerable<string> partitions, CancellationToken ct)
    {
        var load = new LoadPartitionsRequest { DbName = database, CollectionName = name };
        load.PartitionNames.AddRange(partitions);
        await CallAsync(o => _service.LoadPartitionsAsync(load, o), s => s, ct);
        await LoadedAsync(name, ct);
    }

    /// <summary>Rows that a Strong read sees in a loaded collection.</summary>
    public async Task<long> CountAsync(string name, CancellationToken ct)
    {
        var request = new QueryRequest { DbName = database, CollectionName = name, ConsistencyLevel = ConsistencyLevel.Strong };
        request.OutputFields.Add("count(*)");
        return (await CallAsync(o => _service.QueryAsync(request, o), r => r.Status, ct)).FieldsData[0].Scalars.LongData.Data[0];
    }

    /// <summary>Returns when all rows are in sealed segments.</summary>
    internal async Task FlushAsync(string name, CancellationToken ct)
    {
        var flush = new FlushRequest { DbName = database, CollectionNames = { name } };
        var sealing = await CallAsync(o => _service.FlushAsync(flush, o), r => r.Status, ct);
        var state = new GetFlushStateRequest
        {
            DbName = database,
            CollectionName = name,
            FlushTs = sealing.CollFlushTs.Values.FirstOrDefault(),
            SegmentIDs = { sealing.CollSegIDs.Values.SelectMany(ids => ids.Data) },
        };
        for (var began = time.GetTimestamp(); !(await CallAsync(o => _service.GetFlushStateAsync(state, o), r => r.Status, ct)).Flushed;)
        {
            if (time.GetElapsedTime(began) > StallMax)
            {
                throw MiniMilvusException.Unavailable($"server {address}: the flush timed out after {StallMax.TotalMinutes:0} minutes");
            }

            await Task.Delay(LoadPollInterval, time, ct);
        }
    }

    public Task ReleaseAsync(string name, CancellationToken ct)
    {
        var release = new ReleaseCollectionRequest { DbName = database, CollectionName = name };
        return CallAsync(o => _service.ReleaseCollectionAsync(release, o), s => s, ct);
    }

    public Task ReleasePartitionsAsync(string name, IEnumerable<string> partitions, CancellationToken ct)
    {
        var release = new ReleasePartitionsRequest { DbName = database, CollectionName = name };
        release.PartitionNames.AddRange(partitions);
        return CallAsync(o => _service.ReleasePartitionsAsync(release, o), s => s, ct);
    }

    public Task SetPropertyAsync(string name, string key, string value, CancellationToken ct)
    {
        var request = new AlterCollectionRequest { DbName = database, CollectionName = name };
        request.Properties.AddPairs([new(key, value)]);
        return CallAsync(o => _service.AlterCollectionAsync(request, o), s => s, ct);
    }

    public Task RemovePropertyAsync(string name, string key, CancellationToken ct)
    {
        var request = new AlterCollectionRequest { DbName = database, CollectionName = name };
        request.DeleteKeys.Add(key);
        return CallAsync(o => _service.AlterCollectionAsync(request, o), s => s, ct);
    }

    public Task RenameAsync(string name, string newName, CancellationToken ct)
    {
        var rename = new RenameCollectionRequest { DbName = database, OldName = name, NewName = newName };
        return CallAsync(o => _service.RenameCollectionAsync(rename, o), s => s, ct);
    }

    /// <summary>Creates a collection with the rows that <paramref name="source"/> had at a past time (docs/snapshots.md).</summary>
    /// <param name="at">"now", a time or a timestamp, which the server parses.</param>
    public Task ForkAsync(string source, string at, string name, CancellationToken ct)
    {
        var request = new RestoreSnapshotRequest
        {
            Base = new MsgBase { Properties = { ["minimilvus.at"] = at } },
            DbName = database,
            CollectionName = source,
            TargetCollectionName = name,
        };
        return CallAsync(o => _service.RestoreSnapshotAsync(request, o), r => r.Status, ct);
    }

    public Task DropAsync(string name, CancellationToken ct) =>
        CallAsync(o => _service.DropCollectionAsync(new DropCollectionRequest { DbName = database, CollectionName = name }, o), s => s, ct);

    private async Task LoadedAsync(string name, CancellationToken ct)
    {
        var ask = new GetLoadingProgressRequest { DbName = database, CollectionName = name };
        var (progress, since) = (-1L, time.GetTimestamp());
        while (progress < 100)
        {
            var now = (await CallAsync(o => _service.GetLoadingProgressAsync(ask, o), r => r.Status, ct)).Progress;
            (progress, since) = now == progress ? (progress, since) : (now, time.GetTimestamp());
            if (time.GetElapsedTime(since) > StallMax)
            {
                throw MiniMilvusException.Unavailable(
                    $"server {address}: expected collection '{name}' to be loaded, "
                    + $"found it at {progress} % for {StallMax.TotalMinutes:0} minutes");
            }

            await Task.Delay(LoadPollInterval, time, ct);
        }
    }

    internal async Task<T> CallAsync<T>(Func<CallOptions, AsyncUnaryCall<T>> call, Func<T, Status> status, CancellationToken ct)
    {
        var answer = await AnswerAsync(call, ct);
        Require(status(answer));
        return answer;
    }

    private async Task<T> AnswerAsync<T>(Func<CallOptions, AsyncUnaryCall<T>> call, CancellationToken ct)
    {
        using var deadline = new CancellationTokenSource(CallTime, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        try
        {
            return await call(new CallOptions(cancellationToken: either.Token));
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unauthenticated or StatusCode.PermissionDenied)
        {
            throw MiniMilvusException.Invalid($"server {address}: {e.Status.Detail} (MILVUS_TOKEN takes USER:PASSWORD)");
        }
        catch (RpcException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.OutcomeUnknown(
                $"server {address}: expected an answer within {CallTime.TotalSeconds:0} s, found {e.StatusCode}: {e.Status.Detail}", e);
        }
        catch (RpcException e)
        {
            throw new OperationCanceledException("the restore was canceled", e, ct);
        }
    }

    private void Require(Status status)
    {
        if (status.Code != 0)
        {
            var kind = status.Retriable ? ErrorKind.Unavailable : status.Code == TimeoutCode ? ErrorKind.OutcomeUnknown : ErrorKind.Invalid;
            var reason = s_validationCodes.Contains(status.Code) ? ErrorReason.NotSupported : ErrorReason.Unspecified;
            throw new MiniMilvusException(kind, reason, $"server {address}: {status.Reason} (code {status.Code})");
        }
    }
}
