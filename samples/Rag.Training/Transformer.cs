using MiniMilvus.Rag.Embedding;
using TorchSharp;
using TorchSharp.Modules;
using static TorchSharp.torch;

namespace MiniMilvus.Rag.Training;

/// <summary>The sentence model (BERT, six layers), made to score a question beside a sentence, and to learn.</summary>
internal sealed class Transformer : IDisposable
{
    private const int Width = SentenceModel.Width;
    private const int Heads = SentenceModel.Heads;
    private const int Layers = SentenceModel.Layers;
    private const double Epsilon = 1e-12;
    private const double HeadSpread = 0.02;
    private const float Never = -10_000;

    private readonly LearnedWeights _weights;
    private readonly Tensor _words;
    private readonly Tensor _places;
    private readonly Parameter _head;
    private readonly Parameter _kinds;

    /// <param name="model">The sentence model, or what an earlier run made of it.</param>
    /// <param name="head">What that run has learned to score with; null in the first.</param>
    /// <param name="kinds">What it has learned of <see cref="SentencePair.Kinds"/>.</param>
    public Transformer(ModelWeights model, float[]? head, float[]? kinds)
    {
        var parts = model.Of("embeddings.token_type_embeddings.weight").ToArray();
        _kinds = new Parameter(tensor(kinds ?? [.. parts, .. parts]).reshape(-1, Width));
        _weights = new LearnedWeights(model);
        _head = new Parameter(head is null ? randn(Width + 1, 1) * HeadSpread : tensor(head).reshape(Width + 1, 1));
        _words = tensor(model.Of("embeddings.word_embeddings.weight").ToArray()).reshape(-1, Width);
        _places = tensor(model.Of("embeddings.position_embeddings.weight").ToArray()).reshape(-1, Width);
        // Weights are there once they were asked for.
        using var quiet = no_grad();
        Score([new SentencePair([0, 0], 1)]).Dispose();
    }

    public IEnumerable<Parameter> Learned => _weights.All.Append(_head).Append(_kinds);

    public IReadOnlyCollection<ModelChange> Changes() =>
    [
        .. _weights.Changes(),
        ModelChange.OfVector(CrossEncoder.Head, LearnedWeights.Values(_head)),
        ModelChange.OfVector(CrossEncoder.Kinds, LearnedWeights.Values(_kinds)),
    ];

    /// <returns>One for each pair: the logarithm of the odds that its sentence answers its question, against "none of them does".</returns>
    public Tensor Score(IReadOnlyList<SentencePair> pairs)
    {
        var width = pairs.Max(p => p.Tokens.Length);
        var (tokens, types, mask) = (new long[pairs.Count * width], new long[pairs.Count * width], new float[pairs.Count * width]);
        Array.Fill(mask, Never);
        for (var row = 0; row < pairs.Count; row++)
        {
            var kinds = pairs[row].Kinds();
            for (var i = 0; i < kinds.Length; i++)
            {
                var at = (row * width) + i;
                (tokens[at], types[at], mask[at]) = (pairs[row].Tokens[i], kinds[i], 0);
            }
        }
        var x = _words.index_select(0, tensor(tokens)) + _places.slice(0, 0, width, 1).repeat(pairs.Count, 1)
            + _kinds.index_select(0, tensor(types));
        x = Normed("embeddings.LayerNorm", x.to(LearnedWeights.Precision));
        var hidden = tensor(mask).reshape(pairs.Count, 1, 1, width).to(LearnedWeights.Precision);
        for (var layer = 0; layer < Layers; layer++)
        {
            x = Layer($"encoder.layer.{layer}", x, pairs.Count, hidden, isLast: layer == Layers - 1);
        }
        var first = x.to(ScalarType.Float32);
        return (first.matmul(_head.slice(0, 0, Width, 1)) + _head.slice(0, Width, Width + 1, 1)).squeeze(-1);
    }

    public void Dispose()
    {
        _weights.Dispose();
        _words.Dispose();
        _places.Dispose();
        _head.Dispose();
        _kinds.Dispose();
    }

    /// <param name="isLast">Then it gives the first piece of each pair alone: nothing reads the others.</param>
    private Tensor Layer(string name, Tensor all, long pairs, Tensor hidden, bool isLast)
    {
        var x = isLast ? all.reshape(pairs, -1, Width).select(1, 0).contiguous() : all;
        var near = (Part(x, "query") / Math.Sqrt(Width / Heads)).matmul(Part(all, "key").transpose(-1, -2)).add_(hidden);
        var attended = nn.functional.softmax(near, -1).matmul(Part(all, "value")).transpose(1, 2).reshape(-1, Width);
        x = Normed($"{name}.attention.output.LayerNorm", _weights.Multiply(attended, $"{name}.attention.output.dense").add_(x));
        var inner = nn.functional.gelu(_weights.Multiply(x, $"{name}.intermediate.dense"));
        return Normed($"{name}.output.LayerNorm", _weights.Multiply(inner, $"{name}.output.dense").add_(x));

        Tensor Part(Tensor of, string part) =>
            _weights.Multiply(of, $"{name}.attention.self.{part}").reshape(pairs, -1, Heads, Width / Heads).transpose(1, 2);
    }

    private Tensor Normed(string name, Tensor x) =>
        nn.functional.layer_norm(x, [Width], _weights.Vector($"{name}.weight"), _weights.Vector($"{name}.bias"), Epsilon);
}
