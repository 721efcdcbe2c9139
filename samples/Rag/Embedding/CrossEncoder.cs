using System.Numerics.Tensors;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// Reads a question and a sentence together and says how likely the one is answered by the other. It is the sentence model, trained further
/// on model-written questions; its file has only what that changed. <c>samples/Rag.Training</c> writes the file.
/// </summary>
internal sealed class CrossEncoder : IDisposable
{
    public const string Head = "head";
    public const string Kinds = "kinds";
    private const int Width = SentenceModel.Width;

    private readonly Lazy<(ModelSession Session, float[] Head)> _model;

    private CrossEncoder(int cores) => _model = new(() => Open(cores));

    /// <summary>Returns at once: the work is done when the model is first asked.</summary>
    public static CrossEncoder Load(int cores) => new(cores);

    /// <returns>One for each sentence: the logarithm of its odds against "none of them answers".</returns>
    public float[] Score(string question, IReadOnlyList<(Passage Passage, int Unit)> sentences) =>
        [.. Read([.. sentences.Select(s => (question, s.Passage, s.Unit))]).Select(r => r.Score)];

    /// <returns>The same, where each sentence is asked in words of its own; and the model's state, of which the score is made.</returns>
    public (float Score, float[] State)[] Read(IReadOnlyList<(string Question, Passage Passage, int Unit)> sentences)
    {
        var (tokenizer, (session, head)) = (SentenceModel.Tokenizer(), _model.Value);
        var asked = sentences.Select(s => s.Question).Distinct().ToDictionary(q => q, q => SentencePair.Question(tokenizer, q));
        var pairs = sentences.Select(s => SentencePair.Of(tokenizer, asked[s.Question], s.Passage, s.Unit)).ToArray();
        return session.Run(
            [.. pairs.Select(p => p.Tokens)], first => (TensorPrimitives.Dot(first, head.AsSpan(0, Width)) + head[Width], first.ToArray()),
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
        var weights = new ModelWeights(SentenceModel.Read());
        var all = ModelChange.Read(file);
        foreach (var change in all.Where(c => c.Name is not (Head or Kinds)))
        {
            change.AddTo(weights.Of(change.Name));
        }
        // In floats: it reads few sentences, and quantized it refuses fewer near misses.
        var session = new ModelSession(weights, isQuantized: false, cores, all.Single(c => c.Name == Kinds).Right, isFirstAlone: true);
        return (session, all.Single(c => c.Name == Head).Right);
    }
}
