using System.Numerics.Tensors;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// Reads a question and a sentence together and scores whether the sentence answers it. This is the embedding model, fine-tuned on
/// model-written questions by <c>samples/Rag.Training</c>; its file holds only the weight changes.
/// </summary>
internal sealed class CrossEncoder : IDisposable
{
    public const string Head = "head";
    public const string Kinds = "kinds";
    private const int Width = SentenceModel.Width;

    private readonly Lazy<(ModelSession Session, float[] Head)> _model;

    private CrossEncoder(int cores) => _model = new(() => ModelSession.Load(() => Open(cores)));

    /// <summary>Returns immediately; the model is loaded on first use.</summary>
    public static CrossEncoder Load(int cores) => new(cores);

    /// <returns>For each sentence, the log odds that it answers the question.</returns>
    public float[] Score(string question, IReadOnlyList<(Passage Passage, int Unit)> sentences)
    {
        var (tokenizer, (session, head)) = (SentenceModel.Tokenizer(), _model.Value);
        var asked = SentencePair.Question(tokenizer, question);
        var pairs = sentences.Select(s => SentencePair.Of(tokenizer, asked, s.Passage, s.Unit)).ToArray();
        return session.Run(
            [.. pairs.Select(p => p.Tokens)], first => TensorPrimitives.Dot(first, head.AsSpan(0, Width)) + head[Width],
            row => pairs[row].Kinds(), CancellationToken.None);
    }

    public void Dispose()
    {
        if (_model.IsValueCreated)
        {
            _model.Value.Session.Dispose();
        }
    }

    private static (ModelSession Session, float[] Head) Open(int cores)
    {
        using var file = typeof(CrossEncoder).Assembly.GetManifestResourceStream("cross-encoder.bin")!;
        var weights = new ModelWeights(SentenceModel.Onnx);
        var all = ModelChange.Read(file);
        foreach (var change in all.Where(c => c.Name is not (Head or Kinds)))
        {
            change.AddTo(weights.Of(change.Name));
        }
        // Not quantized: it reads few sentences, and the quantized model rejects fewer near misses.
        var session = new ModelSession(weights, isQuantized: false, cores, all.Single(c => c.Name == Kinds).Right, isFirstAlone: true);
        return (session, all.Single(c => c.Name == Head).Right);
    }
}
