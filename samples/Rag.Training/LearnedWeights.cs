using System.Runtime.Intrinsics.X86;
using MiniMilvus.Rag.Embedding;
using TorchSharp;
using TorchSharp.Modules;
using static TorchSharp.torch;

namespace MiniMilvus.Rag.Training;

/// <summary>
/// The weights of the sentence model with what is learned on top of them: beside each matrix, which stays as it is, a product of two thin
/// ones; and all vectors. They work with <see cref="Precision"/>, and learn with 32 bits.
/// </summary>
internal sealed class LearnedWeights(ModelWeights model) : IDisposable
{
    /// <summary>16 bits are several times as fast where the processor has AVX-512 BF16, and far slower elsewhere.</summary>
    public static readonly ScalarType Precision =
        X86Base.IsSupported && (X86Base.CpuId(7, 1).Eax & (1 << 5)) != 0 ? ScalarType.BFloat16 : ScalarType.Float32;

    private const int Rank = 32;

    private readonly Dictionary<string, (Tensor Fixed, Parameter Left, Parameter Right)> _matrices = [];
    private readonly Dictionary<string, (float[] Before, Parameter Now)> _vectors = [];

    public IEnumerable<Parameter> All =>
        _matrices.Values.SelectMany(m => new[] { m.Left, m.Right }).Concat(_vectors.Values.Select(v => v.Now));

    public Tensor Multiply(Tensor x, string name)
    {
        if (!_matrices.TryGetValue(name, out var matrix))
        {
            var values = model.Of($"{name}.weight").ToArray();
            var columns = model.Of($"{name}.bias").Length;
            var rows = values.Length / columns;
            matrix = (
                tensor(values).reshape(rows, columns).to(Precision).DetachFromDisposeScope(),
                Lasting(randn(rows, Rank) / Math.Sqrt(rows)), Lasting(zeros(Rank, columns)));
            _matrices.Add(name, matrix);
        }
        return Vector($"{name}.bias").addmm(x, matrix.Fixed).addmm_(x.matmul(Short(matrix.Left)), Short(matrix.Right));
    }

    public Tensor Vector(string name)
    {
        if (!_vectors.TryGetValue(name, out var vector))
        {
            var values = model.Of(name).ToArray();
            vector = (values, Lasting(tensor(values)));
            _vectors.Add(name, vector);
        }
        return Short(vector.Now);
    }

    public IEnumerable<ModelChange> Changes() => _matrices
        .Select(m => new ModelChange(
            $"{m.Key}.weight", (int)m.Value.Left.shape[0], Rank, (int)m.Value.Right.shape[1], Values(m.Value.Left), Values(m.Value.Right)))
        .Concat(_vectors.Select(v => ModelChange.OfVector(v.Key, Difference(v.Value.Now, v.Value.Before))));

    public void Dispose()
    {
        foreach (var tensor in All.Concat(_matrices.Values.Select(m => m.Fixed)))
        {
            tensor.Dispose();
        }
    }

    public static float[] Values(Tensor tensor) => tensor.detach().contiguous().data<float>().ToArray();

    private static float[] Difference(Tensor now, float[] before) => [.. Values(now).Zip(before, (a, b) => a - b)];

    private static Tensor Short(Tensor tensor) => tensor.to(Precision);

    private static Parameter Lasting(Tensor values) => (Parameter)new Parameter(values).DetachFromDisposeScope();
}
