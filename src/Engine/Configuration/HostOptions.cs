using System.Collections.Immutable;
using System.ComponentModel.DataAnnotations;
using System.Net;
using MiniMilvus.Coordinator;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Http;
using MiniMilvus.Host.Security;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Proxy;
using MiniMilvus.QueryNode;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Host;

/// <summary>What one process runs, where, and each role's own settings.</summary>
public sealed record HostOptions : IValidatableObject
{
    /// <summary>Which settings have been given a value, also their default one, as <c>options.Section.Name</c>.</summary>
    internal ImmutableHashSet<string> Given { get; init; } = [];

    /// <summary>The folder that holds the log, the metadata and the segments.</summary>
    public string DataFolder { get; init; } = "minimilvus-data";

    /// <summary>
    /// Starts although nothing on the data folder's file system would keep a second server away. For those who know that there is only one:
    /// two servers on one folder destroy its data.
    /// </summary>
    public bool AllowUnlockedDataFolder { get; init; }

    /// <summary>The address to listen on. Loopback unless told otherwise, because nobody has to log in by default.</summary>
    public string Listen { get; init; } = "127.0.0.1";

    /// <summary>The Milvus API, gRPC and REST; 0 = any free port. On loopback and without TLS it answers the other roles, too.</summary>
    public int GrpcPort { get; init; } = 19530;

    /// <summary>
    /// The sites whose web pages may use the REST API, as https://example.org, with commas between them; * = all. Other programs may
    /// anyway.
    /// </summary>
    public string RestOrigins { get; init; } = "";

    /// <summary>Further host names under which browsers may reach the server, separated by commas; * = all.</summary>
    public string AllowedHosts { get; init; } = "";

    /// <summary>Health, metrics and the page at /webui/; 0 = any free port.</summary>
    public int HttpPort { get; init; } = 9091;

    public Roles Roles { get; init; } = Roles.All;

    /// <summary>
    /// The services between roles, where the API's port does not answer them; 0 = any free port. Setting it opens it in any case.
    /// </summary>
    public int RolePort { get; init; }

    /// <summary>The address of that port, at which the other roles reach it.</summary>
    public string RoleListen { get; init; } = "127.0.0.1";

    /// <summary>HOST or HOST:PORT at which other roles reach that port, if that is a DNS name or a forwarded address.</summary>
    public string RoleAdvertise { get; init; } = "";

    /// <summary>
    /// What roles in other processes have to show, the same for all; wanted where other machines reach <see cref="RoleListen"/>.
    /// </summary>
    public string RoleSecret { get; init; } = "";

    /// <summary>A second secret that is accepted but never sent, so that <see cref="RoleSecret"/> can be rotated.</summary>
    public string AlternateRoleSecret { get; init; } = "";

    /// <summary>How long a stopping node keeps serving while other nodes take over its channels or shards.</summary>
    [TimeRange("00:00:00", "1.00:00:00")]
    public TimeSpan HandOverTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Memory that the process may keep; 0 = 80% of a machine's memory, or 60% of a container's. Parts whose own limits are left at their
    /// defaults get shares of it. Writes are slowed when it is three quarters full, and refused when it is full.
    /// </summary>
    public long MemoryBytesMax { get; init; }

    /// <summary>HOST:PORT at which the coordinator answers other roles, when it runs in another process.</summary>
    public string CoordinatorAddress { get; init; } = "";

    /// <summary>The least level that is logged.</summary>
    public LogLevel LogLevel { get; init; } = LogLevel.Information;

    /// <summary>Log to standard error; off where the server lives inside another program's terminal.</summary>
    public bool LogToConsole { get; init; } = true;

    /// <summary>
    /// The instructions that graphs are built and searched with, in the whole process; Auto = the widest that the processor has.
    /// </summary>
    [ConfigurationKeyName("Common:SimdType")]
    public InstructionSet SimdType { get; init; }

    /// <summary>Where the log and the segments lie: the same for all roles.</summary>
    public StorageType StorageType { get; init; } = StorageType.Local;

    /// <summary>
    /// Where the coordinator keeps the metadata. If it is not set, existing metadata is found in the folder or the bucket, and a new
    /// standalone server with remote storage uses the bucket.
    /// </summary>
    public MetaType? MetaType { get; init; }

    public MinioOptions Minio { get; init; } = new();
    public EtcdSettings Etcd { get; init; } = new();

    /// <summary>What the object store charges, for the metrics; its currency is yours.</summary>
    public ObjectStoreTariff Tariff { get; init; } = new();
    public ScrubOptions Scrub { get; init; } = new();
    public CoordinatorOptions Coordinator { get; init; } = new();
    public ProxyOptions Proxy { get; init; } = new();
    public StreamingNodeOptions StreamingNode { get; init; } = new();
    public QueryNodeOptions QueryNode { get; init; } = new();
    public CacheOptions Cache { get; init; } = new();
    public DataNodeOptions DataNode { get; init; } = new();
    /// <summary>When sealed segments are compacted.</summary>
    public CompactionOptions DataCoord { get; init; } = new();
    public RetentionOptions Common { get; init; } = new();

    [ConfigurationKeyName("Common:Security")]
    public SecurityOptions Security { get; init; } = new();
    public TlsOptions Tls { get; init; } = new();
    public InternalTlsOptions InternalTls { get; init; } = new();
    public WoodpeckerOptions Woodpecker { get; init; } = new() { SpareSegments = 16, RetentionTime = TimeSpan.FromSeconds(10) };
    public LogStoreOptions LogStore { get; init; } = new();

    /// <summary>Where log and segments lie, for messages.</summary>
    public string DataPlace => StorageType == StorageType.Remote ? $"bucket '{Minio.BucketName}'" : Path.GetFullPath(DataFolder);

    /// <summary>Whether this is a standalone server, which runs every role.</summary>
    internal bool IsStandalone => Roles.HasFlag(Roles.All);

    internal string MetaFolder => Path.Combine(Path.GetFullPath(DataFolder), "meta");

    /// <summary>The settings of different roles that contradict each other; a member name is a key.</summary>
    public IEnumerable<ValidationResult> Validate(ValidationContext validationContext)
    {
        foreach (var (address, key) in new[] { (Listen, nameof(Listen)), (RoleListen, nameof(RoleListen)) })
        {
            if (!IPAddress.TryParse(address, out _))
            {
                yield return new("an IP address of this machine, such as 127.0.0.1", [key]);
            }
        }

        if (MetaType == Host.MetaType.Bucket && StorageType != StorageType.Remote)
        {
            yield return new("Embedded or Etcd, because StorageType is not Remote", [nameof(MetaType)]);
        }

        if (AlternateRoleSecret.Length > 0 && RoleSecret.Length == 0)
        {
            yield return new("no value, because RoleSecret has none", [nameof(AlternateRoleSecret)]);
        }

        if (CoordinatorAddress.Length > 0 && RoleSecret.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            yield return new("printable ASCII characters without a line break, because it is sent in a header", [nameof(RoleSecret)]);
        }

        if (Uri.CheckHostName(InternalTls.Sni) != UriHostNameType.Dns)
        {
            yield return new("a DNS name", ["InternalTls:Sni"]);
        }

        if (!AdvertisedAddress.IsValid(RoleAdvertise))
        {
            yield return new(AdvertisedAddress.Expected, [nameof(RoleAdvertise)]);
        }

        if (SimdType != InstructionSet.Auto && !InstructionSets.Available.Contains(SimdType))
        {
            yield return new(InstructionSets.Expected, ["Common:SimdType"]);
        }

        if (Proxy.MessageBytesMax > Woodpecker.EntryBytesMax)
        {
            yield return new($"at most the {Woodpecker.EntryBytesMax} of Woodpecker:EntryBytesMax", ["Proxy:MessageBytesMax"]);
        }

        if (DataNode.BufferBytesMax < StreamingNode.SegmentBytesMax)
        {
            yield return new($"at least the {StreamingNode.SegmentBytesMax} of StreamingNode:SegmentBytesMax", ["DataNode:BufferBytesMax"]);
        }
    }

    public bool Has(Roles role) => (Roles & role) != 0;
}
