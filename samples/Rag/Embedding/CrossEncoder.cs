using System.Numerics.Tensors;
using Microsoft.ML.Tokenizers;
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

    private readonly BertTokenizer _tokenizer;
    private readonly ModelSession _session;
    private readonly float[] _head;

    private CrossEncoder(Stream changes, int cores)
    {
        _tokenizer = SentenceModel.Tokenizer();
        var weights = new ModelWeights(SentenceModel.Read());
        var all = ModelChange.Read(changes);
        foreach (var change in all.Where(c => c.Name is not (Head or Kinds)))
        {
            change.AddTo(weights.Of(change.Name));
        }
        _head = all.Single(c => c.Name == Head).Right;
        // In floats: it reads few sentences, and quantized it refuses fewer near misses.
        _session = new ModelSession(weights, isQuantized: false, cores, all.Single(c => c.Name == Kinds).Right);
    }

    public static CrossEncoder Load(int cores) => new(typeof(CrossEncoder).Assembly.GetManifestResourceStream("cross-encoder.bin")!, cores);

    /// <returns>One for each sentence: the logarithm of its odds against "none of them answers".</returns>
    public float[] Score(string question, IReadOnlyList<(Passage Passage, int Unit)> sentences) =>
        Score([.. sentences.Select(s => (question, s.Passage, s.Unit))]);

    /// <returns>The same, where each sentence is asked in words of its own.</returns>
    public float[] Score(IReadOnlyList<(string Question, Passage Passage, int Unit)> sentences)
    {
        var asked = sentences.Select(s => s.Question).Distinct().ToDictionary(q => q, q => SentencePair.Question(_tokenizer, q));
        var pairs = sentences.Select(s => SentencePair.Of(_tokenizer, asked[s.Question], s.Passage, s.Unit)).ToArray();
        return _session.Run(
            [.. pairs.Select(p => p.Tokens)], first => TensorPrimitives.Dot(first[..Width], _head.AsSpan(0, Width)) + _head[Width],
            row => pairs[row].Kinds(), CancellationToken.None);
    }

    public void Dispose() => _session.Dispose();
}
