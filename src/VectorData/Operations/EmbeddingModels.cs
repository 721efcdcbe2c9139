using System.Collections.ObjectModel;
using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>A field and the model id in its embedding. That can differ from the generator's, which may be a deployment name.</summary>
internal readonly record struct ModelUse(VectorField Field, string? Reported = null, EmbeddingProbe? Probe = null);

/// <summary>
/// Stores the embedding model of each vector field in the collection's properties, and rejects any other: a search across two models
/// returns arbitrary records. Every operation reads the properties, because another process may have rebuilt the collection.
/// </summary>
internal sealed class EmbeddingModels(MilvusCollection collection, string name, RecordMapper mapper, TimeProvider time)
{
    private const int DeniedByAdministratorCode = 9;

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

            if (stored.GetValueOrDefault(key) is not { Length: > 0 } expected)
            {
                missing[key] = found.Encode();
            }
            else if (!found.Matches(expected))
            {
                throw StoreErrors.Create(operation, name,
                    $"vector property '{field.Property.ModelName}': the embedding generator computes other vectors than the model that "
                    + "filled the collection. Use that model, or embed the records again into a new collection. To accept the new model, "
                    + $"set the collection property '{key}' to an empty string.");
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
                throw StoreErrors.Create(operation, name,
                    $"vector property '{field.Property.ModelName}': expected the embedding model '{expected}', found '{found}'. Vectors of "
                    + "different models are not comparable. Use the expected model, or embed the records again into a new collection. If "
                    + $"the model was only renamed, set the collection property '{key}' to '{expected},{found}' with "
                    + $"client.GetCollection(\"{collection.Name}\").AlterAsync.");
            }
        }
    }

    /// <summary>Also stores the models of fields that have none, if the user may alter the collection.</summary>
    /// <remarks>It probes the <paramref name="embedded"/> fields, whose generator has produced the vectors to be written.</remarks>
    public async Task CheckWriteAsync(
        string operation, IEnumerable<ModelUse> reported, IEnumerable<VectorField> embedded, CancellationToken ct)
    {
        List<ModelUse> uses = [.. Configured, .. reported];
        var probed = embedded.Where(EmbeddingProbe.AppliesTo).ToList();
        if (uses.Count == 0 && probed.Count == 0)
        {
            return;
        }

        var stored = await ReadAsync(ct).ConfigureAwait(false);
        foreach (var field in probed)
        {
            if (HasProbe(field, stored))
            {
                uses.Add(new(field, Probe: await EmbeddingProbe.OfAsync(field, ct).ConfigureAwait(false)));
            }
            else if (!_isAlterDenied)
            {
                uses.Add(new(field, Probe: await EmbeddingProbe.FirstOfAsync(field, ct).ConfigureAwait(false)));
            }
        }

        var missing = Check(operation, uses, stored);
        if (missing.Count == 0 || _isAlterDenied)
        {
            return;
        }

        try
        {
            await collection.AlterAsync(missing, ct).ConfigureAwait(false);
            // Milvus has no compare-and-set, so a concurrent writer may have replaced them.
            Check(operation, uses, await ReadAsync(ct).ConfigureAwait(false));
        }
        catch (Exception e) when (IsDenied(e))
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
        stored.GetValueOrDefault(ProbeProperty(field)) is { Length: > 0 };

    private static string ProbeProperty(VectorField field) => $"minimilvus.embedding_probe.{field.Name}";

    private static string[] Ids(string? list) => list?.Split(',', StringSplitOptions.TrimEntries) ?? [];

    /// <summary>An id may itself contain commas.</summary>
    private static bool Accepts(string? list, string? id) => Ids(list).AsSpan().IndexOf(Ids(id)) >= 0;

    private static bool IsDenied(Exception e) =>
        e is RpcException { StatusCode: StatusCode.PermissionDenied } or MilvusException { ErrorCode: DeniedByAdministratorCode };

    private async Task<IReadOnlyDictionary<string, string>> ReadAsync(CancellationToken ct)
    {
        try
        {
            return _lastRead = (await collection.DescribeAsync(ct).ConfigureAwait(false)).Properties;
        }
        catch (Exception e) when (IsDenied(e))
        {
            _isAlterDenied = true; // It could replace a model that this user cannot see.
            return _lastRead ?? ReadOnlyDictionary<string, string>.Empty;
        }
    }
}
