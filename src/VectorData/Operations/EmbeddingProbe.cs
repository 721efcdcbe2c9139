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

    /// <summary>Null unless the property holds text for a generator.</summary>
    public static async Task<EmbeddingProbe?> OfAsync(VectorField field, CancellationToken ct) =>
        field.IsGenerated && field.Property.Type == typeof(string)
            && field.Encode(await field.EmbedQueryAsync(Text, ct).ConfigureAwait(false)) is var vector
            ? new EmbeddingProbe(vector[..Math.Min(vector.Length, DimensionsMax)].ToArray())
            : null;

    public string Encode() => string.Join(',', start.Select(value => value.ToString("G4", CultureInfo.InvariantCulture)));

    public bool Matches(string stored)
    {
        var other = Array.ConvertAll(
            stored.Split(','), text => float.TryParse(text, CultureInfo.InvariantCulture, out var value) ? value : float.NaN);
        return other.Length == start.Length && Dot(start, other) >= SimilarityMin * Math.Sqrt(Dot(start, start) * Dot(other, other));

        static double Dot(float[] a, float[] b) => a.Zip(b, (x, y) => (double)x * y).Sum();
    }
}
