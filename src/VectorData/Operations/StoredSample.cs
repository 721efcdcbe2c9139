using System.Reflection;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>A few stored vectors of a field, with their texts. Embedding the texts again shows whether a model filled the field.</summary>
internal sealed class StoredSample(VectorField field, List<(string? Text, object Vector)> rows)
{
    private const int RowsMax = 5;

    public bool IsEmpty => rows.Count == 0;

    public bool HasTexts => rows.Exists(row => !string.IsNullOrWhiteSpace(row.Text));

    /// <param name="remote">The collection.</param>
    /// <param name="mapper">Its record type.</param>
    /// <param name="field">The field whose vectors are read.</param>
    /// <param name="source">The data property that holds a copy of the embedded text, if there is one.</param>
    /// <param name="ct">Cancels the read.</param>
    public static async Task<StoredSample> ReadAsync(
        RemoteCollection remote, RecordMapper mapper, VectorField field, ScalarField? source, CancellationToken ct)
    {
        List<string> fields = [.. mapper.OutputFields(includeVectors: false), field.Name];
        var page = await remote.QueryPageAsync(FilterTemplate.All, fields, offset: 0, RowsMax, ConsistencyLevel.Strong, ct)
            .ConfigureAwait(false);
        if (mapper.Key.ReadStored(page).Length == RowsMax && field.Read(page).All(vector => vector is null))
        {
            // A filter cannot test a vector for null, but a search skips nulls.
            var anyVector = Enumerable.Repeat(1f, field.Property.Dimensions).ToArray();
            var parameters = new SearchParameters { OutputFields = fields, ConsistencyLevel = ConsistencyLevel.Strong };
            var hits = await remote.RunLoadedAsync("Search", c => field.SearchAsync(c, anyVector, RowsMax, parameters, ct), ct)
                .ConfigureAwait(false);
            page = hits.FieldsData;
        }

        var records = mapper.Read<object>(page, includeVectors: false);
        if (records.Count == 0)
        {
            return new StoredSample(field, []);
        }

        var embedded = records.Zip(field.Read(page)).Where(row => row.Second is not null);
        return new StoredSample(field, [.. embedded.Select(row => (TextOf(row.First, field, source), row.Second!))]);
    }

    /// <summary>Whether the field's generator reproduces most of the vectors. A few texts may have changed since their embedding.</summary>
    public async Task<bool> IsReproducedAsync(CancellationToken ct)
    {
        var known = rows.FindAll(row => !string.IsNullOrWhiteSpace(row.Text));
        var embeddings = await field.EmbedAsync([.. known.Select(row => row.Text)], ct).ConfigureAwait(false);
        var matches = known.Zip(embeddings).Count(pair => EmbeddingProbe.AreAlike(field, pair.First.Vector, pair.Second));
        return 2 * matches > known.Count;
    }

    private static string? TextOf(object record, VectorField field, ScalarField? source)
    {
        if (field.Property.PropertyInfo is not { CanWrite: false } computed)
        {
            return source?.Property.GetValueAsObject(record) as string;
        }

        try
        {
            return computed.GetValue(record) as string;
        }
        catch (TargetInvocationException)
        {
            return null; // The getter needs a property that is not stored.
        }
    }
}
