using System.Numerics.Tensors;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// Products of states with matrices in 8-bit integers; in floats they are nine tenths of the model's work. Each word piece is rounded by a
/// scale of its own, and so is each column. With one scale for all pieces, as ONNX Runtime's own quantization has it, vectors are twice as
/// far off, and depend on the texts that run beside them.
/// </summary>
internal sealed class QuantizedProducts
{
    /// <summary>An x64 processor without VNNI adds two products in 16 bits, which larger weights would overflow.</summary>
    private const int WeightMax = 64;

    private readonly OnnxGraph _graph;
    private readonly string _rounded;
    private readonly string _scales;
    private readonly string _zero;

    /// <param name="isGelu">The states are never below −0.17: where 255 stands for 2.2 or more, 19 steps reach down to that.</param>
    public QuantizedProducts(OnnxGraph graph, string states, bool isGelu)
    {
        var (sizes, topMin, zero) = isGelu ? (states, 2.2f, 19) : (graph.Apply("Abs", states), 1e-6f, 128);
        var top = graph.Apply("Max", graph.Apply("ReduceMax", sizes, graph.Axis(-1)), graph.Constant([topMin]));
        (_graph, _zero) = (graph, graph.Constant((byte)zero));
        _scales = graph.Apply("Div", top, graph.Constant([(float)(byte.MaxValue - zero)]));
        _rounded = graph.Apply("QuantizeLinear", graph.Apply("Div", states, _scales), graph.Constant([1f]), _zero);
    }

    public string With(ReadOnlySpan<float> matrix, int columns)
    {
        var (scales, row, rounded) = (new float[columns], new float[columns], new sbyte[matrix.Length]);
        for (var at = 0; at < matrix.Length; at += columns)
        {
            TensorPrimitives.Abs(matrix.Slice(at, columns), row);
            TensorPrimitives.Max(row, scales, scales);
        }
        TensorPrimitives.Divide(scales, WeightMax, scales);
        for (var at = 0; at < matrix.Length; at += columns)
        {
            TensorPrimitives.Divide(matrix.Slice(at, columns), scales, row);
            TensorPrimitives.Round<float>(row, row);
            TensorPrimitives.ConvertSaturating<float, sbyte>(row, rounded.AsSpan(at, columns));
        }
        return _graph.Apply(
            $"{OnnxGraph.Runtime}MatMulIntegerToFloat", _rounded, _graph.Constant(rounded, matrix.Length / columns, columns), _scales,
            _graph.Constant(scales, columns), _zero);
    }
}
