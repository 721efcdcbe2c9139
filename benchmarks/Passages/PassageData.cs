using System.Globalization;
using System.Numerics.Tensors;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.Passages;

/// <summary>A seeded stream of synthetic passages. A row takes microseconds, so the client leaves the CPU to the server.</summary>
internal sealed class PassageData
{
    public const int Dimensions = 768, TextWords = 150, FileRows = 40;

    private const int Clusters = 500, IntrinsicDimension = 48, Vocabulary = 100_000, WordLength = 7;

    private readonly Random _random = new(2);
    private readonly float[] _centroids, _basis, _noise;
    private readonly char[] _words;

    public PassageData()
    {
        _centroids = Vectors.Gaussian(_random, Clusters * IntrinsicDimension);
        _basis = Vectors.Gaussian(_random, IntrinsicDimension * Dimensions);
        _noise = Array.ConvertAll(Vectors.Gaussian(_random, 1 << 20), value => value * MathF.Sqrt(2));
        _words = [.. Enumerable.Range(1, Vocabulary * WordLength).Select(i => i % WordLength == 0 ? ' ' : (char)('a' + _random.Next(26)))];
    }

    /// <summary>32 hexadecimal digits, whose order is unrelated to that of the rows.</summary>
    public static string KeyOf(int row) =>
        (new UInt128(0x9E37_79B9_7F4A_7C15, 0xF39C_C060_5CED_C835) * (uint)(row + 1)).ToString("x32", CultureInfo.InvariantCulture);

    public static string MetadataOf(int row)
    {
        var (file, page) = Math.DivRem(row, FileRows);
        return $$"""{"source":"docs/file-{{file}}.pdf","page":{{page}},"team":{{file % 10}},"user":{{file % 100}}}""";
    }

    /// <summary>Unit vectors in overlapping clusters of a low intrinsic dimension, with noise in every dimension.</summary>
    public float[] NextVectors(int count)
    {
        var values = new float[count * Dimensions];
        for (var row = 0; row < count; row++)
        {
            var vector = values.AsSpan(row * Dimensions, Dimensions);
            TensorPrimitives.Add(NextNoise(), NextNoise(), vector);
            var (cluster, offsets) = (_random.Next(Clusters), Vectors.Gaussian(_random, IntrinsicDimension));
            for (var i = 0; i < IntrinsicDimension; i++)
            {
                var weight = _centroids[(cluster * IntrinsicDimension) + i] + (1.1f * offsets[i]);
                TensorPrimitives.MultiplyAdd(_basis.AsSpan(i * Dimensions, Dimensions), weight, vector, vector);
            }

            TensorPrimitives.Divide(vector, TensorPrimitives.Norm(vector), vector);
        }

        return values;
    }

    /// <summary>Word frequencies follow Zipf's law.</summary>
    public string[] NextTexts(int count, int words) =>
        [.. Enumerable.Range(0, count).Select(_ => string.Create(words * WordLength, this, (text, data) => data.FillWithWords(text)))];

    private void FillWithWords(Span<char> text)
    {
        for (var start = 0; start < text.Length; start += WordLength)
        {
            var rank = (int)Math.Exp(Math.Log(Vocabulary) * _random.NextDouble()) - 1;
            _words.AsSpan(rank * WordLength, WordLength).CopyTo(text[start..]);
        }
    }

    private ReadOnlySpan<float> NextNoise() => _noise.AsSpan(_random.Next(_noise.Length - Dimensions), Dimensions);
}
