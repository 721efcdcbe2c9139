namespace MiniMilvus.Rag.Embedding;

/// <summary>The layers of the sentence model as an ONNX graph, made of its weights.</summary>
/// <param name="isQuantized">Whether its matrix products are <see cref="QuantizedProducts"/>.</param>
/// <param name="isFirstAlone">Whether the last layer works on the first piece of each text alone, as a classifier reads no other.</param>
internal sealed class BertLayers(ModelWeights weights, bool isQuantized, bool isFirstAlone = false)
{
    public const string Input = "pieces";
    private const float Epsilon = 1e-12f;

    private readonly OnnxGraph _graph = new();

    /// <returns>A model that takes texts of one length, with a state for each word piece, and gives the states of the last layer.</returns>
    public byte[] Write()
    {
        var states = Normed(_graph.Input(Input), "embeddings.LayerNorm");
        for (var layer = 0; layer < SentenceModel.Layers; layer++)
        {
            var asking = isFirstAlone && layer == SentenceModel.Layers - 1
                ? _graph.Apply("Gather", [states, _graph.Axis(0)], "axis", 1)
                : states;
            states = Layer(asking, states, $"encoder.layer.{layer}");
        }
        return _graph.ToModel(states);
    }

    /// <param name="states">Of the pieces that get a new one, by looking at <paramref name="all"/>.</param>
    private string Layer(string states, string all, string name)
    {
        string[] parts = [$"{name}.attention.self.query", $"{name}.attention.self.key", $"{name}.attention.self.value"];
        var biases = _graph.Constant([.. parts.SelectMany(p => weights.Of($"{p}.bias").ToArray())], parts.Length * SentenceModel.Width);
        var ofAll = Products(all);
        var query = (states == all ? ofAll : Products(states))(parts[0]);
        var attended = _graph.Apply(
            $"{OnnxGraph.Runtime}MultiHeadAttention", [query, ofAll(parts[1]), ofAll(parts[2]), biases], "num_heads", SentenceModel.Heads);
        states = Output(Products(attended), states, $"{name}.attention.output");
        var wide = $"{name}.intermediate.dense";
        var inner = _graph.Apply($"{OnnxGraph.Runtime}BiasGelu", Products(states)(wide), Vector($"{wide}.bias"));
        return Output(Products(inner, isGelu: true), states, $"{name}.output");
    }

    private string Output(Func<string, string> product, string states, string name)
    {
        var change = _graph.Apply("Add", product($"{name}.dense"), Vector($"{name}.dense.bias"));
        return Normed(_graph.Apply("Add", change, states), $"{name}.LayerNorm");
    }

    /// <returns>For the name of a matrix, the product of the states with it.</returns>
    private Func<string, string> Products(string states, bool isGelu = false)
    {
        var quantized = isQuantized ? new QuantizedProducts(_graph, states, isGelu) : null;
        return name =>
        {
            var matrix = weights.Of($"{name}.weight");
            var columns = weights.Of($"{name}.bias").Length;
            return quantized?.With(matrix, columns)
                ?? _graph.Apply("MatMul", states, _graph.Constant(matrix, matrix.Length / columns, columns));
        };
    }

    private string Normed(string states, string name) =>
        _graph.Apply("LayerNormalization", [states, Vector($"{name}.weight"), Vector($"{name}.bias")], "epsilon", Epsilon);

    private string Vector(string name) => _graph.Constant(weights.Of(name), weights.Of(name).Length);
}
