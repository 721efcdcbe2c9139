using System.Collections.Concurrent;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using Microsoft.ML.OnnxRuntime;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// A model in memory, as the sentence model is built. Texts of one length run together, so none is filled up, and a batch on each core:
/// that is several times faster than all cores on one batch.
/// </summary>
internal sealed class ModelSession : IDisposable
{
    private const int Width = SentenceModel.Width;

    /// <summary>The states of so many word pieces stay in a core's cache.</summary>
    private const int BatchTokensMax = 256;

    private readonly InferenceSession _session;
    private readonly Action<int, Span<float>> _readWord;
    private readonly float[] _places;
    private readonly float[] _kinds;
    private readonly int _cores;

    /// <param name="kinds">A vector for each kind of piece, in place of the model's own two.</param>
    /// <param name="isFirstAlone">Whether only the state of a text's first piece is read.</param>
    public ModelSession(ModelWeights weights, bool isQuantized, int cores, float[]? kinds = null, bool isFirstAlone = false)
    {
        _cores = cores;
        _readWord = weights.RowsOf("embeddings.word_embeddings.weight"); // Half of the model, and a text needs few of its rows.
        _places = weights.Of("embeddings.position_embeddings.weight").ToArray();
        _kinds = kinds ?? weights.Of("embeddings.token_type_embeddings.weight").ToArray();
        LoadRuntime();
        // A memory pattern is cached for each input shape, and there are hundreds of shapes.
        using var options = new SessionOptions { IntraOpNumThreads = 1, InterOpNumThreads = 1, EnableMemoryPattern = false };
        _session = new InferenceSession(new BertLayers(weights, isQuantized, isFirstAlone).Write(), options);
    }

    /// <summary>Loads a model and frees the copies of its weights, which an idle process would otherwise never collect.</summary>
    public static T Load<T>(Func<T> load)
    {
        var model = load();
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        if (OperatingSystem.IsLinux())
        {
            _ = TrimNativeHeap(padding: 0); // glibc keeps the copies that ONNX Runtime has freed.
        }
        return model;
    }

    /// <summary>Loads ONNX Runtime with its telemetry off. Must precede any other use of that library.</summary>
    public static void LoadRuntime()
    {
        // Only on Windows does .NET pass its environment variables on to native code.
        Environment.SetEnvironmentVariable("ORT_DISABLE_TELEMETRY", "1");
        if (!OperatingSystem.IsWindows())
        {
            _ = SetNativeVariable("ORT_DISABLE_TELEMETRY", "1", overwrite: 1);
        }
        try
        {
            OrtEnv.Instance().DisableTelemetryEvents(); // The Windows build writes ETW events, which ignore the variable.
        }
        catch (TypeInitializationException e)
        {
            throw new InvalidOperationException(
                $"The built-in models need ONNX Runtime, which cannot be loaded on {RuntimeInformation.RuntimeIdentifier}. "
                + "It needs Windows with the latest Microsoft Visual C++ Redistributable, Linux with glibc, or macOS on Apple silicon.", e);
        }
    }

    /// <param name="texts">As word pieces.</param>
    /// <param name="read">Gets the states of one text: <see cref="SentenceModel.Width"/> numbers for each of its pieces.</param>
    /// <param name="kinds">Of the pieces of a text, if they are not all of the first.</param>
    /// <returns>What was read, in the order of the texts.</returns>
    public T[] Run<T>(
        IReadOnlyList<IReadOnlyList<int>> texts, Func<ReadOnlySpan<float>, T> read, Func<int, int[]>? kinds, CancellationToken ct,
        BackgroundOptions? background = null)
    {
        var results = new T[texts.Count];
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = _cores, CancellationToken = ct };
        Parallel.ForEach(Partitioner.Create(Batches(texts), EnumerablePartitionerOptions.NoBuffering), parallel, batch =>
        {
            background?.WaitWhilePaused();
            var floats = texts[batch[0]].Count * Width;
            var pieces = new float[batch.Length * floats];
            for (var row = 0; row < batch.Length; row++)
            {
                LookUp(texts[batch[row]], kinds?.Invoke(batch[row]), pieces.AsSpan(row * floats, floats));
            }
            using var input = OrtValue.CreateTensorValueFromMemory(pieces, [batch.Length, floats / Width, Width]);
            using var run = new RunOptions();
            using var outputs = _session.Run(run, [BertLayers.Input], [input], _session.OutputNames);
            var states = outputs[0].GetTensorDataAsSpan<float>();
            var each = states.Length / batch.Length;
            for (var row = 0; row < batch.Length; row++)
            {
                results[batch[row]] = read(states.Slice(row * each, each));
            }
        });
        return results;
    }

    public void Dispose() => _session.Dispose();

    [DllImport("libc", EntryPoint = "setenv", BestFitMapping = false)]
    private static extern int SetNativeVariable(string name, string value, int overwrite);

    [DllImport("libc", EntryPoint = "malloc_trim")]
    private static extern int TrimNativeHeap(nuint padding);

    /// <summary>A token's initial state is the sum of its word, position and type embeddings.</summary>
    private void LookUp(IReadOnlyList<int> text, int[]? kinds, Span<float> states)
    {
        for (var i = 0; i < text.Count; i++)
        {
            var state = states.Slice(i * Width, Width);
            _readWord(text[i], state);
            TensorPrimitives.Add(state, _places.AsSpan(i * Width, Width), state);
            TensorPrimitives.Add(state, _kinds.AsSpan((kinds?[i] ?? 0) * Width, Width), state);
        }
    }

    /// <summary>Numbers of texts, the longest first so that the cores end together, and a batch for each where there are few.</summary>
    private IEnumerable<int[]> Batches(IReadOnlyList<IReadOnlyList<int>> texts)
    {
        var tokensMax = Math.Min(BatchTokensMax, texts.Sum(t => t.Count) / _cores);
        return Enumerable.Range(0, texts.Count).GroupBy(i => texts[i].Count).OrderByDescending(alike => alike.Key)
            .SelectMany(alike => alike.Chunk(Math.Max(1, tokensMax / alike.Key)));
    }
}
