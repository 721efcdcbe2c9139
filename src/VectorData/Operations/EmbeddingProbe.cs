using System.Globalization;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>Identifies an embedding model by the start of its vector for a fixed text, because a model id can be absent or wrong.</summary>
internal sealed class EmbeddingProbe(float[] start)
{
    /// <summary>Stored probes depend on this text.</summary>
    private const string Text = "The quick brown fox jumps over 13 lazy dogs.";

    private const int DimensionsMax = 128;

    /// <summary>Other hardware and int8 weights stay above this cosine similarity. Unrelated models are near 0.</summary>
    private const double SimilarityMin = 0.98;

    /// <summary>Whether the property holds text for a generator.</summary>
    public static bool AppliesTo(VectorField field) => field.IsGenerated && field.Property.Type == typeof(string);

    public static async Task<EmbeddingProbe> OfAsync(VectorField field, CancellationToken ct) =>
        Of(field, await field.EmbedQueryAsync(Text, ct).ConfigureAwait(false));

    /// <summary>
    /// The probe for a collection that has none. Null if the generator cannot be recognized by one, like the fakes in tests that know only
    /// certain texts or return random vectors.
    /// </summary>
    public static async Task<EmbeddingProbe?> FirstOfAsync(VectorField field, CancellationToken ct)
    {
        try
        {
            var first = await OfAsync(field, ct).ConfigureAwait(false);
            var again = await OfAsync(field, ct).ConfigureAwait(false);
            return again.Matches(first.Encode()) ? first : null;
        }
        catch (Exception e) when (e is KeyNotFoundException or ArgumentException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Embeds a query and the fixed text in one call, so that a search makes no further round trip.</summary>
    public static async Task<(object Vector, EmbeddingProbe Probe)> WithQueryAsync(VectorField field, string query, CancellationToken ct)
    {
        var embeddings = await field.EmbedAsync([query, Text], ct).ConfigureAwait(false);
        return (embeddings[0], Of(field, embeddings[1]));
    }

    /// <summary>Whether two vectors of one text are from the same model.</summary>
    public static bool AreAlike(VectorField field, object a, object b) => Of(field, a).Matches(Of(field, b).Encode());

    public string Encode() => string.Join(',', start.Select(value => value.ToString("G4", CultureInfo.InvariantCulture)));

    public bool Matches(string stored)
    {
        var other = Array.ConvertAll(
            stored.Split(','), text => float.TryParse(text, CultureInfo.InvariantCulture, out var value) ? value : float.NaN);
        return other.Length == start.Length && Dot(start, other) >= SimilarityMin * Math.Sqrt(Dot(start, start) * Dot(other, other));

        static double Dot(float[] a, float[] b) => a.Zip(b, (x, y) => (double)x * y).Sum();
    }

    private static EmbeddingProbe Of(VectorField field, object embedding)
    {
        var vector = field.Encode(embedding);
        return new EmbeddingProbe(vector[..Math.Min(vector.Length, DimensionsMax)].ToArray());
    }
}
