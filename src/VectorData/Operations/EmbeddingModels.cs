using System.Collections.ObjectModel;
using Grpc.Core;
using Microsoft.Extensions.VectorData;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>A field and the model id in its embedding. That can differ from the generator's, which may be a deployment name.</summary>
internal readonly record struct ModelUse(VectorField Field, string? Reported = null, EmbeddingProbe? Probe = null);

/// <summary>
/// Stores the embedding model of each vector field in the collection's properties, and rejects any other: a search across two models
/// returns arbitrary records. Every operation reads the properties, because another process may have rebuilt the collection.
/// </summary>
internal sealed class EmbeddingModels(MilvusCollection collection, RemoteCollection remote, RecordMapper mapper, TimeProvider time)
{
    /// <summary>In place of a probe, this lets the next upsert store its model, whichever model filled the collection.</summary>
    private const string AcceptNext = "accept";

    private static readonly TimeSpan s_refreshTimeout = TimeSpan.FromSeconds(1);

    private volatile IReadOnlyDictionary<string, string>? _lastRead;
    private volatile bool _isAlterDenied;

    /// <summary>The models that are known before any embedding is generated.</summary>
    public IEnumerable<ModelUse> Configured =>
        mapper.Vectors.Where(vector => vector.ModelId is not null).Select(vector => new ModelUse(vector));

    /// <summary>Throws on a mismatch, and returns the properties that are not stored yet.</summary>
    public Dictionary<string, string> Check(string operation, IEnumerable<ModelUse> uses, IReadOnlyDictionary<string, string> stored)
    {
        Dictionary<string, string> missing = [];
        foreach (var (field, reported, probe) in uses)
        {
            RequireProbe(field, ProbeProperty(field), probe);
            var key = $"minimilvus.embedding_model.{field.Name}";
            if (field.ModelId is { } configured)
            {
                Require(field, key, configured);
                Require(field, $"{key}.{configured}", reported);
            }
            else if (!Ids(stored.GetValueOrDefault(key)).Any(id => Accepts(stored.GetValueOrDefault($"{key}.{id}"), reported)))
            {
                Require(field, key, reported);
            }
        }

        return missing;

        void RequireProbe(VectorField field, string key, EmbeddingProbe? found)
        {
            if (found is null)
            {
                return;
            }

            if (!HasProbe(field, stored))
            {
                missing[key] = found.Encode();
            }
            else if (!found.Matches(stored[key]))
            {
                throw OtherModel(operation, field);
            }
        }

        void Require(VectorField field, string key, string? found)
        {
            if (found is null)
            {
                return;
            }

            if ((missing.GetValueOrDefault(key) ?? stored.GetValueOrDefault(key)) is not { Length: > 0 } expected)
            {
                missing[key] = found;
            }
            else if (!Accepts(expected, found))
            {
                throw StoreErrors.Create(operation, remote.Name,
                    $"vector property '{field.Property.ModelName}': expected the embedding model '{expected}', found '{found}'. Vectors of "
                    + "different models are not comparable. Use the expected model, or embed the records again into a new collection. If "
                    + $"the model was only renamed, set the collection property '{key}' to '{expected},{found}' with "
                    + $"client.GetCollection(\"{collection.Name}\").AlterAsync.");
            }
        }
    }

    /// <summary>Also stores the models of fields that have none, if they filled them and the user may alter the collection.</summary>
    /// <param name="operation">The name for errors.</param>
    /// <param name="reported">The models that the vectors to be written report.</param>
    /// <param name="embedded">The fields whose generator produced those vectors, each with the data property that has its text.</param>
    /// <param name="ct">Cancels the check.</param>
    public async Task CheckWriteAsync(
        string operation, IEnumerable<ModelUse> reported, Dictionary<VectorField, ScalarField?> embedded, CancellationToken ct)
    {
        List<ModelUse> uses = [.. Configured, .. reported];
        var probed = embedded.Keys.Where(EmbeddingProbe.AppliesTo).ToList();
        if (uses.Count == 0 && probed.Count == 0)
        {
            return;
        }

        var stored = await ReadAsync(ct).ConfigureAwait(false);
        foreach (var field in probed.Where(field => HasProbe(field, stored)))
        {
            uses.Add(new(field, Probe: await EmbeddingProbe.OfAsync(field, ct).ConfigureAwait(false)));
        }

        Check(operation, uses, stored);
        if (_isAlterDenied)
        {
            return;
        }

        List<ModelUse> proven = [];
        foreach (var field in mapper.Vectors)
        {
            var own = uses.FindAll(use => use.Field == field);
            if (own.Exists(use => use.Probe is not null))
            {
                proven.AddRange(own);
            }
            else if (probed.Contains(field))
            {
                proven.AddRange(await ProveGeneratorAsync(operation, field, embedded[field], own, stored, ct).ConfigureAwait(false));
            }
            else if (Check(operation, own, stored).Count > 0
                && await SampleAsync(field, source: null, stored, ct).ConfigureAwait(false) is { IsEmpty: true })
            {
                proven.AddRange(own);
            }
        }

        var missing = Check(operation, proven, stored);
        if (missing.Count == 0)
        {
            return;
        }

        try
        {
            await collection.AlterAsync(missing, ct).ConfigureAwait(false);
            // Milvus has no compare-and-set, so a concurrent writer may have replaced them.
            Check(operation, proven, await ReadAsync(ct).ConfigureAwait(false));
        }
        catch (Exception e) when (StoreErrors.IsDenied(e))
        {
            _isAlterDenied = true;
        }
    }

    /// <summary>Only a Strong search needs the coordinator. While it is unreachable, the others use the properties last read.</summary>
    public async Task<IReadOnlyDictionary<string, string>> ReadForSearchAsync(ConsistencyLevel level, CancellationToken ct)
    {
        var fallback = level == ConsistencyLevel.Strong ? null : _lastRead;
        using var timeout = new CancellationTokenSource(fallback is null ? Timeout.InfiniteTimeSpan : s_refreshTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            return await ReadAsync(bounded.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (fallback is not null && e is MilvusException or RpcException or OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
            return fallback;
        }
    }

    public static bool HasProbe(VectorField field, IReadOnlyDictionary<string, string> stored) =>
        stored.GetValueOrDefault(ProbeProperty(field)) is { Length: > 0 } and not AcceptNext;

    private static string ProbeProperty(VectorField field) => $"minimilvus.embedding_probe.{field.Name}";

    private static string[] Ids(string? list) => list?.Split(',', StringSplitOptions.TrimEntries) ?? [];

    /// <summary>An id may itself contain commas.</summary>
    private static bool Accepts(string? list, string? id) => Ids(list).AsSpan().IndexOf(Ids(id)) >= 0;

    /// <summary>
    /// Returns the uses of a field without a probe, and its first probe, if the field is empty or its generator filled it. Throws if
    /// another model did, and returns nothing if that is unknown.
    /// </summary>
    private async Task<List<ModelUse>> ProveGeneratorAsync(
        string operation, VectorField field, ScalarField? source, List<ModelUse> uses, IReadOnlyDictionary<string, string> stored,
        CancellationToken ct)
    {
        var sample = await SampleAsync(field, source, stored, ct).ConfigureAwait(false);
        if (sample is null or { IsEmpty: false, HasTexts: false })
        {
            return [];
        }

        var probe = await EmbeddingProbe.FirstOfAsync(field, ct).ConfigureAwait(false);
        if (!sample.IsEmpty)
        {
            if (probe is null)
            {
                return [];
            }

            if (!await sample.IsReproducedAsync(ct).ConfigureAwait(false))
            {
                throw OtherModel(operation, field);
            }
        }

        return [.. uses, new(field, Probe: probe)];
    }

    /// <summary>The stored vectors that a new model must reproduce. Null if the user may not read them.</summary>
    private async Task<StoredSample?> SampleAsync(
        VectorField field, ScalarField? source, IReadOnlyDictionary<string, string> stored, CancellationToken ct)
    {
        if (stored.GetValueOrDefault(ProbeProperty(field)) == AcceptNext)
        {
            return new StoredSample(field, []);
        }

        try
        {
            return await StoredSample.ReadAsync(remote, mapper, field, source, ct).ConfigureAwait(false);
        }
        catch (VectorStoreException e) when (StoreErrors.IsDenied(e.InnerException))
        {
            return null;
        }
    }

    private VectorStoreException OtherModel(string operation, VectorField field) => StoreErrors.Create(operation, remote.Name,
        $"vector property '{field.Property.ModelName}': the embedding generator computes other vectors than the model that filled the "
        + "collection. Use that model, or embed the records again into a new collection. To accept this generator, set the collection "
        + $"property '{ProbeProperty(field)}' to '{AcceptNext}'.");

    private async Task<IReadOnlyDictionary<string, string>> ReadAsync(CancellationToken ct)
    {
        try
        {
            return _lastRead = (await collection.DescribeAsync(ct).ConfigureAwait(false)).Properties;
        }
        catch (Exception e) when (StoreErrors.IsDenied(e))
        {
            _isAlterDenied = true; // It could replace a model that this user cannot see.
            return _lastRead ?? ReadOnlyDictionary<string, string>.Empty;
        }
    }
}
