using System.Text;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// The weights of a BERT model in an ONNX file, by their original names ("encoder.layer.0.output.dense.weight"). Only the few fields of the
/// format that lead to them are parsed.
/// </summary>
internal sealed class ModelWeights
{
    private const string Weight = ".weight";
    private const string Bias = ".bias";

    private readonly ResourceFile _model;
    private readonly Dictionary<string, float[]> _loaded = [];
    private readonly Dictionary<string, (int Start, int Length)> _places = [];

    public ModelWeights(ResourceFile model)
    {
        _model = model;
        var (_, start, length) = Fields(0, model.Length).First(f => f.Number == 7);
        var graph = Fields(start, length).ToList();
        foreach (var field in graph.Where(f => f.Number == 5))
        {
            var tensor = Fields(field.Start, field.Length).ToDictionary(t => t.Number, t => (t.Start, t.Length));
            if (tensor.TryGetValue(9, out var values))
            {
                _places[Text(tensor[8].Start, tensor[8].Length)] = values;
            }
        }
        NameMatrices([.. graph.Where(f => f.Number == 1).Select(f => Node(f.Start, f.Length))]);
    }

    public IEnumerable<string> Names => _places.Keys;

    /// <summary>Loads a tensor. Changes to it are kept.</summary>
    public Span<float> Of(string name) =>
        _loaded[name] = _loaded.GetValueOrDefault(name) ?? _model.Read<float>(_places[name].Start, _places[name].Length / sizeof(float));

    /// <summary>Reads single rows of a matrix from the file, without loading it.</summary>
    public Action<int, Span<float>> RowsOf(string name)
    {
        var (model, start) = (_model, _places[name].Start);
        return (row, values) => model.Read(start + (row * values.Length * sizeof(float)), values);
    }

    /// <summary>Exporters number the matrices; the bias that is added to a product tells whose it is.</summary>
    private void NameMatrices(List<(string Operation, string[] Inputs, string Output)> nodes)
    {
        var products = nodes.Where(n => n.Operation == "MatMul" && _places.ContainsKey(n.Inputs[1]))
            .ToDictionary(n => n.Output, n => n.Inputs[1]);
        foreach (var (_, inputs, _) in nodes.Where(n => n.Operation == "Add"))
        {
            if (inputs.FirstOrDefault(products.ContainsKey) is { } product
                && inputs.FirstOrDefault(i => i.EndsWith(Bias, StringComparison.Ordinal)) is { } bias)
            {
                _places[bias[..^Bias.Length] + Weight] = _places[products[product]];
            }
        }
    }

    private (string Operation, string[] Inputs, string Output) Node(int start, int length)
    {
        var fields = Fields(start, length).ToLookup(f => f.Number, f => Text(f.Start, f.Length));
        return (fields[4].First(), [.. fields[1]], fields[2].First());
    }

    private string Text(int start, int length) => Encoding.UTF8.GetString(_model.Read<byte>(start, length));

    /// <summary>The fields of a protobuf message that have a length.</summary>
    private IEnumerable<(int Number, int Start, int Length)> Fields(int start, int length)
    {
        for (var at = start; at < start + length;)
        {
            var tag = Varint(ref at);
            switch (tag & 7)
            {
                case 0:
                    Varint(ref at);
                    break;
                case 1:
                    at += sizeof(double);
                    break;
                case 2:
                    var size = (int)Varint(ref at);
                    yield return ((int)(tag >> 3), at, size);
                    at += size;
                    break;
                case 5:
                    at += sizeof(float);
                    break;
                default:
                    throw new InvalidDataException($"The model has a field of the unknown kind {tag & 7} at byte {at}.");
            }
        }
    }

    private ulong Varint(ref int at)
    {
        var value = 0UL;
        for (var shift = 0; ; shift += 7)
        {
            var part = _model.Read<byte>(at++, 1)[0];
            value |= (ulong)(part & 127) << shift;
            if (part < 128)
            {
                return value;
            }
        }
    }
}
