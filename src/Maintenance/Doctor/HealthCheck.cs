using System.Net.Sockets;
using System.Text;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Host;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>
/// Looks at everything that the settings name, one after the other, each within a bound. It takes nothing and changes nothing; the one
/// thing it writes are the scratch objects of the probe, which it removes.
/// </summary>
internal sealed class HealthCheck(HostOptions options, IProcessConnections connections, TimeProvider time)
{
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(5);
    private readonly DeploymentPlan _plan = DeploymentPlan.OfReader(options);
    private readonly List<HealthFinding> _findings = [];
    private bool _isUp;
    private StoreCapabilities? _probed;

    /// <summary>Called for each live query node of a deployment with a bucket.</summary>
    public Func<NodeSession, CancellationToken, Task<HealthFinding?>>? CheckCache { get; init; }

    /// <summary>Called if a running deployment has a loaded collection.</summary>
    internal Func<CatalogSnapshot, CancellationToken, Task<IReadOnlyList<HealthFinding>>>? CheckRecall { get; init; }

    /// <summary>Called if the deployment is running.</summary>
    internal Func<CatalogSnapshot, CancellationToken, Task<IReadOnlyList<HealthFinding>>>? CheckLinks { get; init; }

    /// <summary>Called if the deployment is running.</summary>
    internal Func<CatalogSnapshot, Action<HealthFinding>, CancellationToken, Task<List<FaultReport>>>? AskForFaults { get; init; }

    public async Task<IReadOnlyList<HealthFinding>> RunAsync(CancellationToken ct)
    {
        await GuardAsync("bucket", LookAtBucketAsync, ct);
        await GuardAsync("etcd", LookAtEtcdAsync, ct);
        LookAtFolder();
        _findings.Add(MemoryFindings.Of(options.Woodpecker, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes));
        await GuardAsync("metadata and log", LookInsideAsync, ct);
        return _findings;
    }

    private async Task LookAtBucketAsync(CancellationToken ct)
    {
        if (!_plan.HasBucket)
        {
            return;
        }

        var settings = StoreClients.S3Of(options.Minio) with { CreatesBucket = false, RequestTimeout = AnswerTime };
        using var store = await S3ObjectStore.OpenAsync(settings, time, ct);
        var began = time.GetTimestamp();
        await store.HeadAsync("doctor", ct);
        _findings.Add(
            HealthFinding.Ok("bucket", $"{store.Options.Name} answers in {HealthReportText.Milliseconds(time.GetElapsedTime(began))}"));
        if (settings.Endpoint is { } endpoint)
        {
            var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, ConnectTimeout = AnswerTime };
            Add(StoreFindings.OfClock(
                $"clock of {endpoint.Authority}", await ServerClock.AskAsync(endpoint, handler, AnswerTime, time, ct), isSigned: true));
        }

        Add(await StoreFindings.OfDeleteMarkersAsync(store, ct));
        var random = new Random(HashCode.Combine(Environment.MachineName, Environment.ProcessId, time.GetTimestamp()));
        _probed = await new ConditionalPutProbe(store, random, time).RunAsync(ct);
        _findings.Add(StoreFindings.OfProbe(_probed));
    }

    private async Task LookAtEtcdAsync(CancellationToken ct)
    {
        if (!_plan.HasEtcd)
        {
            return;
        }

        var settings = options.Etcd with { RequestTimeout = AnswerTime };
        settings.Validate();
        var members = new List<EtcdMember>();
        foreach (var endpoint in settings.Endpoints)
        {
            await GuardAsync($"etcd {endpoint}", async t => members.Add(await EtcdMember.AskAsync(settings, endpoint, time, t)), ct);
        }

        _findings.AddRange(StoreFindings.OfMembers(members));
    }

    private void LookAtFolder()
    {
        var isLocal = !_plan.HasBucket;
        if (!isLocal && _plan.HasEtcd)
        {
            return;
        }

        var folder = Path.GetFullPath(options.DataFolder);
        if (!_plan.HasEtcd && Directory.Exists(Path.Combine(folder, "meta")))
        {
            var owner = FolderLock.FindOwner(Path.Combine(folder, "meta"));
            _isUp |= owner is not null;
            _findings.Add(OwnerFindings.OfFolder(Path.Combine(folder, "meta"), owner));
        }

        if (isLocal && Directory.Exists(Path.Combine(folder, "logs")))
        {
            _findings.Add(OwnerFindings.OfFolder(Path.Combine(folder, "logs"), FolderLock.FindOwner(Path.Combine(folder, "logs"))));
            var (free, total) = new RealDisk(folder).Space();
            _findings.Add(DiskFindings.Of(folder, free, total, options.Woodpecker));
        }
    }

    private async Task LookInsideAsync(CancellationToken ct)
    {
        // 1. Read the metadata, on which all other steps depend.
        using var notes = new StringWriter();
        using var deployment = await new CommandContext(options, notes).OpenAsync(connections, ct, isDiagnosis: true);
        if (await ReadCurrentMetadataAsync(deployment, ct) is not { } known)
        {
            return;
        }

        Add(ClockFindings.Of(known, options.Coordinator.TimestampWindow, time.GetUtcNow()));
        LookAtFence(known);

        // 2. Find out whether the deployment is running. Only then are its nodes asked, because sessions outlive their coordinator.
        await LookAtCoordinatorAsync(deployment.Metadata, known, ct);
        var catalog = CatalogSnapshot.Of(known);
        List<FaultReport> reported = [];
        if (_isUp)
        {
            await LookAtNodesAsync(catalog, ct);
            reported = await AskNodesAsync(catalog, ct);
        }

        // 3. List the faults that the catalog records or the nodes have reported.
        _findings.AddRange(catalog.Faults(reported).Select(Describe));
        Add(NodeFindings.OfFiles(catalog, _isUp));

        // 4. Compare the logs with the catalog. Both must come from one revision: a channel may have moved since it was read.
        var logs = await deployment.Logs.InspectAllAsync(known, ct).ToListAsync(ct);
        var stores = await deployment.LogStores.ListAsync(ct);
        _findings.AddRange(LogStoreFindings.Of(stores, logs, _plan.HasLogStores ? options.Woodpecker.Replicas : 0));
        LookAtAssignments(catalog, logs);
        _findings.AddRange(SubscriberFindings.Of(catalog, logs, time.GetUtcNow()));
        foreach (var log in logs)
        {
            LookAtLog(log, catalog, known);
        }

        var erasures = await ErasedRows.FindAsync(deployment, catalog, logs, ct);
        _findings.AddRange(ErasureFindings.Of(catalog, erasures, options.Woodpecker.SegmentAgeMax, time.GetUtcNow()));
    }

    /// <returns>Null, after adding a finding, if the metadata is unreadable or is not the current metadata of this data.</returns>
    private async Task<MetaRange?> ReadCurrentMetadataAsync(Deployment deployment, CancellationToken ct)
    {
        var began = time.GetTimestamp();
        var known = await deployment.Metadata.ReadAsync(ct);
        if (known is null)
        {
            _findings.Add(DescribeUnreadable(deployment.Metadata));
            return null;
        }

        var readTime = time.GetElapsedTime(began);
        if (await deployment.Age.FindProblemAsync(ct) is { } problem)
        {
            _findings.Add(HealthFinding.Problem("metadata", problem.Description, "the current metadata of this data", problem.Advice));
            return null; // The other checks would give advice that is based on the wrong metadata.
        }

        _findings.Add(HealthFinding.Ok("metadata", $"{deployment.Metadata.Place}: {known.Entries.Length} keys read in "
            + $"{HealthReportText.Milliseconds(readTime)}, revision {known.Revision}"));
        return known;
    }

    private static HealthFinding DescribeUnreadable(MetadataView metadata)
    {
        if (metadata.Damage is { } damage)
        {
            return HealthFinding.Problem(
                "metadata", damage, "intact records", "run minimilvus verify; restore the damaged file from a copy");
        }

        return HealthFinding.Problem("metadata", metadata.Unreachable!, "a reachable store",
            "check --data, --metaType, --etcd.endpoints or --coordinator, and that the store is running");
    }

    private void LookAtFence(MetaRange known)
    {
        if (_probed is not null && known.Entries.FirstOrDefault(e => e.Key == ObjectFences.Key) is { } decided)
        {
            _findings.Add(StoreFindings.OfFence(StoreCapabilities.Decode(decided.Value.Span), _probed));
        }
    }

    /// <summary>Sets <see cref="_isUp"/> if a coordinator runs. <see cref="LookAtFolder"/> has done so for metadata in a folder.</summary>
    private async Task LookAtCoordinatorAsync(MetadataView metadata, MetaRange known, CancellationToken ct)
    {
        if (_plan.HasEtcd)
        {
            LookAtLease(known);
            return;
        }

        if (metadata.Journal is not null)
        {
            var owner = await metadata.FindBucketOwnerAsync(ct);
            _isUp |= owner is not null;
            _findings.Add(OwnerFindings.OfBucket(owner));
        }
        else if (_plan.HasBucket && options.CoordinatorAddress.Length == 0)
        {
            var needsEtcd = _probed is { NeedsLock: true } || _plan.HasLogStores;
            _findings.Add(StoreFindings.OfLocalMetadata(metadata.Place, needsEtcd ? "etcd" : "bucket"));
        }

        if (options.CoordinatorAddress.Length > 0)
        {
            _isUp = true; // The coordinator has just served the metadata.
        }
    }

    /// <summary>Checks the links, caches and recall of a running deployment.</summary>
    /// <returns>The faults that its nodes report.</returns>
    private async Task<List<FaultReport>> AskNodesAsync(CatalogSnapshot catalog, CancellationToken ct)
    {
        if (CheckLinks is not null)
        {
            _findings.AddRange(await CheckLinks(catalog, ct));
        }

        if (_plan.HasBucket && CheckCache is not null)
        {
            foreach (var node in catalog.Sessions.Values.Where(s => s.Role == NodeSession.QueryNode).OrderBy(s => s.NodeId))
            {
                Add(await CheckCache(node, ct));
            }
        }

        if (CheckRecall is not null && catalog.Collections.Values.Any(c => c.IsLoaded))
        {
            _findings.AddRange(await CheckRecall(catalog, ct));
        }

        if (AskForFaults is null)
        {
            return [];
        }

        return await AskForFaults(catalog, Add, ct);
    }

    private void LookAtAssignments(CatalogSnapshot catalog, List<LogInspection> logs)
    {
        _findings.AddRange(ChannelFindings.Of(catalog, _isUp, logs.ToDictionary(l => l.Name, l => l.Epoch)));
        Add(ReplicaFindings.Of(catalog, _isUp));
        if (_isUp)
        {
            _findings.AddRange(IdleNodeFindings.Of(catalog));
        }
    }

    private void LookAtLog(LogInspection log, CatalogSnapshot catalog, MetaRange known)
    {
        _findings.AddRange(log.Problems.Select(p => HealthFinding.Problem($"log {log.Name}", p, "intact files", "run minimilvus verify")));
        if (log.IsDeleted)
        {
            return;
        }

        if (_plan.HasBucket)
        {
            Add(CompactionFindings.Of(log, options.Woodpecker));
        }

        Add(GcFindings.Of(log, options.Woodpecker, _isUp, time.GetUtcNow()));
        var backlog = Watermarks.Of(options.StreamingNode.BacklogBytesMax, options.StreamingNode.BacklogSlowFrom);
        _findings.Add(TruncationFindings.Of(log, catalog, known, _isUp, backlog));
    }

    private HealthFinding Describe(FaultReport fault)
    {
        var what = fault.Collection is null ? fault.Subject : $"'{fault.Collection}', shard {fault.Subject}";
        var found = fault.Error is null ? fault.Text : $"{fault.Text}: {fault.Error}";
        return fault.Kind switch
        {
            FaultReport.PendingErasure => HealthFinding.Ok(what, $"{found}; {fault.Advice}"),
            FaultReport.FailingJob when !_isUp => HealthFinding.Warning(what, $"in the last run, {found}", "no fault", fault.Advice),
            _ => HealthFinding.Problem(what, found, "no fault", fault.Advice),
        };
    }

    private void LookAtLease(MetaRange known)
    {
        var owner = known.Entries.FirstOrDefault(e => e.Key == CatalogKeys.CoordinatorOwner) is { } entry
            ? Encoding.UTF8.GetString(entry.Value.Span)
            : null;
        var isAlive = owner is not null && ProcessMark.IsAlive(owner);
        _isUp |= isAlive;
        _findings.Add(OwnerFindings.OfLease(owner, isAlive, options.Etcd.SessionTimeToLive));
    }

    private async Task LookAtNodesAsync(CatalogSnapshot catalog, CancellationToken ct)
    {
        foreach (var node in catalog.Sessions.Values.Where(s => s.Address.Length > 0).OrderBy(s => s.NodeId))
        {
            var what = $"node {node.NodeId} ({node.Role})";
            var began = time.GetTimestamp();
            _findings.Add(await ConnectAsync(node.Address, ct) is { } failure
                ? HealthFinding.Problem(what, $"{node.Address}: {failure}", "a reachable node, because its session is alive",
                    "check that it is running and reachable from this machine")
                : HealthFinding.Ok(
                    what, $"{node.Address} accepts a connection in {HealthReportText.Milliseconds(time.GetElapsedTime(began))}"
                        + $"; it {NodeFindings.WorkOf(catalog, node)}"));
        }
    }

    /// <summary>Null when it takes a connection.</summary>
    private async Task<string?> ConnectAsync(string address, CancellationToken ct)
    {
        using var deadline = new CancellationTokenSource(AnswerTime, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        using var client = new TcpClient();
        try
        {
            var uri = new Uri($"http://{address}");
            await client.ConnectAsync(uri.IdnHost, uri.Port, either.Token);
            return null;
        }
        catch (Exception e) when (e is SocketException or UriFormatException)
        {
            return e.Message;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return $"no connection within {AnswerTime.TotalSeconds:0} s";
        }
    }

    private void Add(HealthFinding? finding)
    {
        if (finding is not null)
        {
            _findings.Add(finding);
        }
    }

    /// <summary>What does not answer is a finding, and the next look is taken all the same; bad settings end it all.</summary>
    private async Task GuardAsync(string what, Func<CancellationToken, Task> look, CancellationToken ct)
    {
        try
        {
            await look(ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Corrupted || e.InnerException is not null)
        {
            if (!_findings.Any(f => f.Level == HealthLevel.Problem && f.Found == e.Message))
            {
                _findings.Add(
                    HealthFinding.Problem(what, e.Message, e.Kind == ErrorKind.Corrupted ? "what verifies" : "an answer",
                        e.Kind == ErrorKind.Corrupted ? "run minimilvus verify"
                        : e.Reason == ErrorReason.DiskFull ? "raise its quota, or run minimilvus repair space"
                        : "check the settings and that it is running"));
            }
        }
    }
}
