using System.Numerics.Tensors;
using static MiniMilvus.Benchmarks.Measuring.Vectors;

namespace MiniMilvus.Benchmarks.IndexAlone;

/// <summary>Makes rows: a 28-dimensional Gaussian → linear map to 96 → tanh(2x) → linear map to the dimension, plus noise.</summary>
internal sealed class IndexMaker(Random maps, Random rows, int dimension = IndexData.Dimension)
{
    private const int Intrinsic = 28;
    private const int Hidden = 96;
    private readonly float[] _first = Gaussian(maps, Intrinsic * Hidden, 1 / Math.Sqrt(Intrinsic));
    private readonly float[] _second = Gaussian(maps, Hidden * dimension, 1 / Math.Sqrt(Hidden));

    public float[] Make(int count)
    {
        var made = new float[count * dimension];
        for (var row = 0; row < count; row++)
        {
            var inner = Gaussian(rows, Intrinsic, 1);
            var target = Gaussian(rows, dimension, 0.05);
            for (var h = 0; h < Hidden; h++)
            {
                var sum = 0f;
                for (var i = 0; i < Intrinsic; i++)
                {
                    sum += inner[i] * _first[(i * Hidden) + h];
                }

                TensorPrimitives.MultiplyAdd(_second.AsSpan(h * dimension, dimension), MathF.Tanh(2 * sum), target, target);
            }

            target.CopyTo(made, row * dimension);
        }

        return made;
    }
}
