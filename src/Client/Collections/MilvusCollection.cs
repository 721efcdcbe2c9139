using System.Globalization;
using Google.Protobuf;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <summary>
/// A cheap, thread-safe handle to a collection, by name or alias. Created by <see cref="MilvusClient.GetCollection"/>.
/// </summary>
public sealed partial class MilvusCollection
{
    private readonly MilvusClient _client;

    internal MilvusCollection(MilvusClient client, string name) => (_client, Name) = (client, name);

    /// <summary>The name used in requests.</summary>
    public string Name { get; private set; }

    /// <summary>The schema, aliases and properties. Error: code 100, no such collection.</summary>
    public async Task<MilvusCollectionDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        var response = await _client.Service.DescribeCollectionAsync(
            new DescribeCollectionRequest { CollectionName = Name }, _client.Options(cancellationToken)).ConfigureAwait(false);
        return new MilvusCollectionDescription(response);
    }

    /// <summary>Drops the collection with its rows.</summary>
    public Task DropAsync(CancellationToken cancellationToken = default) => _client.DropCollectionAsync(Name, cancellationToken);

    /// <summary>Renames the collection. Its aliases and this handle follow it; other handles keep the old name.</summary>
    public async Task RenameAsync(string newName, CancellationToken cancellationToken = default)
    {
        var request = new RenameCollectionRequest { OldName = Name, NewName = newName };
        await _client.Service.RenameCollectionAsync(request, _client.Options(cancellationToken)).ConfigureAwait(false);
        Name = newName;
    }

    /// <summary>
    /// The row count, exact while the collection is loaded. Otherwise it counts only flushed rows, possibly including deleted ones.
    /// </summary>
    public async Task<long> GetEntityCountAsync(CancellationToken cancellationToken = default)
    {
        var response = await _client.Service.GetCollectionStatisticsAsync(
            new GetCollectionStatisticsRequest { CollectionName = Name }, _client.Options(cancellationToken)).ConfigureAwait(false);
        return response.Stats.FirstOrDefault(s => s.Key == "row_count") is { } count
            ? long.Parse(count.Value, CultureInfo.InvariantCulture)
            : 0;
    }

    /// <summary>Sets properties of the collection.</summary>
    public Task AlterAsync(IReadOnlyDictionary<string, string> properties, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(properties);
        var request = new AlterCollectionRequest { CollectionName = Name };
        request.Properties.AddRange(properties.Select(p => new Contracts.Wire.Common.KeyValuePair { Key = p.Key, Value = p.Value }));
        return _client.Service.AlterCollectionAsync(request, _client.Options(cancellationToken)).ResponseAsync;
    }

    /// <summary>
    /// Sets <see cref="CollectionSchema.VersionField"/> and <see cref="CollectionSchema.DocumentField"/> of an existing collection. This
    /// changes no stored row. Without a document field, each key is a document.
    /// </summary>
    public Task DeclareVersionsAsync(string versionField, string? documentField = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(versionField);
        var declared = new CollectionSchema { VersionField = versionField, DocumentField = documentField };
        var request = new AlterCollectionRequest { CollectionName = Name, Properties = { declared.PropertiesToWire() } };
        if (documentField is null)
        {
            request.DeleteKeys.Add(DocumentVersions.DocumentProperty);
        }

        return _client.Service.AlterCollectionAsync(request, _client.Options(cancellationToken)).ResponseAsync;
    }

    /// <summary>Adds a nullable field. Existing rows have its default value, or null.</summary>
    public Task AddFieldAsync(FieldSchema field, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(field);
        var request = new AddCollectionFieldRequest { CollectionName = Name, Schema = field.ToWire().ToByteString() };
        return _client.Service.AddCollectionFieldAsync(request, _client.Options(cancellationToken)).ResponseAsync;
    }

    /// <summary>Removes all rows. The schema, partitions and indexes remain.</summary>
    public Task TruncateAsync(CancellationToken cancellationToken = default) =>
        _client.Service.TruncateCollectionAsync(
            new TruncateCollectionRequest { CollectionName = Name }, _client.Options(cancellationToken)).ResponseAsync;

    /// <summary>Starts to load the collection into the query nodes; it can be searched once loaded.</summary>
    public Task LoadAsync() => LoadAsync(CancellationToken.None);

    /// <inheritdoc cref="LoadAsync()"/>
    public Task LoadAsync(CancellationToken cancellationToken) => LoadAsync(replicaNumber: 0, cancellationToken);

    /// <summary>Starts to load the collection with this number of replicas, or changes the number if it is loaded.</summary>
    public Task LoadAsync(int replicaNumber = 1, CancellationToken cancellationToken = default) =>
        _client.Service.LoadCollectionAsync(
            new LoadCollectionRequest { CollectionName = Name, ReplicaNumber = replicaNumber }, _client.Options(cancellationToken))
            .ResponseAsync;

    /// <summary>Loads the collection if necessary, and starts to fetch its loaded partitions from object storage.</summary>
    /// <param name="timeToLive">How long the data is protected from eviction, rounded up to whole seconds.</param>
    /// <param name="loadFields">The fields to hold. By default a loaded collection keeps its loaded fields.</param>
    /// <param name="cancellationToken">Cancels the request, but not a task that has started.</param>
    /// <returns>The id for <see cref="MilvusClient.WaitForPrewarmAsync"/>.</returns>
    public async Task<string> PrewarmAsync(
        TimeSpan timeToLive = default, IEnumerable<string>? loadFields = null, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeToLive, TimeSpan.Zero);
        var request = new PrewarmRequest { CollectionName = Name, TtlSeconds = (long)Math.Ceiling(timeToLive.TotalSeconds) };
        request.LoadFields.AddRange(loadFields ?? []);
        return (await _client.Service.PrewarmAsync(request, _client.Options(cancellationToken)).ConfigureAwait(false)).TaskID;
    }

    /// <summary>Unloads the collection from the query nodes.</summary>
    public Task ReleaseAsync(CancellationToken cancellationToken = default) =>
        _client.Service.ReleaseCollectionAsync(
            new ReleaseCollectionRequest { CollectionName = Name }, _client.Options(cancellationToken)).ResponseAsync;

    /// <summary>The loading progress, in percent.</summary>
    public async Task<long> GetLoadingProgressAsync(CancellationToken cancellationToken = default)
    {
        var response = await _client.Service.GetLoadingProgressAsync(
            new GetLoadingProgressRequest { CollectionName = Name }, _client.Options(cancellationToken)).ConfigureAwait(false);
        return response.Progress;
    }

    /// <summary>Waits until the collection is loaded.</summary>
    public Task WaitForCollectionLoadAsync(
        TimeSpan? waitingInterval = null, TimeSpan? timeout = null, IProgress<long>? progress = null,
        CancellationToken cancellationToken = default) =>
        _client.PollAsync(
            async ct =>
            {
                var percent = await GetLoadingProgressAsync(ct).ConfigureAwait(false);
                progress?.Report(percent);
                return percent >= 100;
            },
            waitingInterval, timeout, $"Loading collection {Name}", cancellationToken);

    /// <summary>Creates an index on a field of vectors or scalars.</summary>
    public Task CreateIndexAsync(
        string fieldName,
        IndexType? indexType = null,
        SimilarityMetricType? metricType = null,
        string? indexName = null,
        IDictionary<string, string>? extraParams = null,
        CancellationToken cancellationToken = default)
    {
        var request = new CreateIndexRequest { CollectionName = Name, FieldName = fieldName, IndexName = indexName ?? "" };
        if (indexType is { } index)
        {
            Add("index_type", WireNames.Of(index));
        }
        if (metricType is { } metric)
        {
            Add("metric_type", WireNames.Of(metric));
        }
        if (extraParams is { Count: > 0 })
        {
            Add("params", new SearchParameters { ExtraParameters = extraParams }.ExtraParametersJson());
        }
        return _client.Service.CreateIndexAsync(request, _client.Options(cancellationToken)).ResponseAsync;

        void Add(string key, string value) => request.ExtraParams.Add(new Contracts.Wire.Common.KeyValuePair { Key = key, Value = value });
    }

    /// <summary>The indexes of a field (of all fields if none is named). Error: code 700, no index.</summary>
    public async Task<IReadOnlyList<MilvusIndexInfo>> DescribeIndexAsync(
        string fieldName = "", string? indexName = null, CancellationToken cancellationToken = default)
    {
        var response = await _client.Service.DescribeIndexAsync(
            new DescribeIndexRequest { CollectionName = Name, FieldName = fieldName, IndexName = indexName ?? "" },
            _client.Options(cancellationToken)).ConfigureAwait(false);
        return [.. response.IndexDescriptions.Select(d => new MilvusIndexInfo(d))];
    }

    /// <summary>Waits until the sealed rows of a field are indexed.</summary>
    public Task WaitForIndexBuildAsync(
        string fieldName, string? indexName = null, TimeSpan? waitingInterval = null, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        _client.PollAsync(
            async ct =>
            {
                // With a timestamp, unflushed rows are not pending, so continuing writes do not prolong the wait.
                var request = new DescribeIndexRequest
                {
                    CollectionName = Name, FieldName = fieldName, IndexName = indexName ?? "", Timestamp = long.MaxValue,
                };
                var response = await _client.Service.DescribeIndexAsync(request, _client.Options(ct)).ConfigureAwait(false);
                var states = response.IndexDescriptions.Select(d => new MilvusIndexInfo(d)).ToList();
                var failed = states.FirstOrDefault(s => s.State == IndexState.Failed);
                return failed is not null
                    ? throw new InvalidOperationException($"Index {failed.IndexName} of {Name}.{fieldName} failed: {failed.FailReason}")
                    : states.All(s => s.State == IndexState.Finished);
            },
            waitingInterval, timeout, $"The index on {Name}.{fieldName}", cancellationToken);

    /// <summary>Drops an index.</summary>
    public Task DropIndexAsync(string fieldName, string? indexName = null, CancellationToken cancellationToken = default) =>
        _client.Service.DropIndexAsync(
            new DropIndexRequest { CollectionName = Name, FieldName = fieldName, IndexName = indexName ?? "" },
            _client.Options(cancellationToken)).ResponseAsync;
}
