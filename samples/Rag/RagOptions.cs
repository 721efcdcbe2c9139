using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag;

/// <summary>What the command line asks for.</summary>
internal sealed record RagOptions
{
    public const string DefaultCollection = "rag_passages";
    private const int DefaultEmbeddingsBatch = 64;

    /// <summary>The repository in which this program was built, or null if it is installed.</summary>
    public static string? Checkout { get; } = Evaluation.EvaluationCollection.Ancestors(AppContext.BaseDirectory)
        .FirstOrDefault(folder => File.Exists(Path.Combine(folder, "MiniMilvus.sln")));

    public string? Ask { get; init; }
    public bool Mcp { get; init; }
    public bool Evaluate { get; init; }
    public bool Calibrate { get; init; }
    public string? EvaluationFolder { get; init; }
    public IReadOnlyList<string> Documents { get; init; } = [];
    public IReadOnlyList<string> Remove { get; init; } = [];
    public required string DataFolder { get; init; }
    public string? Address { get; init; }
    public int ServerPort { get; init; } = MilvusClient.DefaultPort;
    public int? PagePort { get; init; } = PageServer.DefaultPort;
    public string Collection { get; init; } = DefaultCollection;
    public bool Refit { get; init; }
    public int Passages { get; init; } = 50;
    public double? Threshold { get; init; }
    public Uri? EmbeddingsUrl { get; init; }
    public string EmbeddingsModel { get; init; } = "text-embedding-3-small";
    public int EmbeddingsBatch { get; init; } = DefaultEmbeddingsBatch;
    public string QueryPrefix { get; init; } = "";
    public string PassagePrefix { get; init; } = "";
    public Uri? ChatUrl { get; init; }
    public string ChatModel { get; init; } = "gpt-4o-mini";
    public int ChatLength { get; init; } = WriterLimits.Default.Chars;
    public int ChatTimeoutSeconds { get; init; } = (int)WriterLimits.Default.Silence.TotalSeconds;
    public int ChatContext { get; init; } = WriterLimits.Default.ContextTokens;
    public double? ChatTemperature { get; init; }
    public bool AllowOtherAccounts { get; init; }
    public bool Plain { get; init; }
    public string WorkingFolder { get; init; } = Environment.CurrentDirectory;
    internal WriterLimits ChatLimits => new(ChatLength, TimeSpan.FromSeconds(ChatTimeoutSeconds), ChatContext, ChatTemperature);
    internal (double?, int, Uri?, string, WriterLimits) Answering => (Threshold, Passages, ChatUrl, ChatModel, ChatLimits);
    internal (Uri?, string, string, string) Embedding => (EmbeddingsUrl, EmbeddingsModel, QueryPrefix, PassagePrefix);

    /// <summary>An earlier owner of the store has already applied these options.</summary>
    public bool IsFailover { get; init; }

    internal bool IsEvaluation => Evaluate || Calibrate || EvaluationFolder is not null;

    /// <summary>The absolute paths of <see cref="Documents"/>.</summary>
    internal string[] Folders => [.. Documents.Select(PathOf).Distinct()];

    /// <summary>The folders of an assistant, which stay stored and watched while it is connected.</summary>
    internal string[] Pinned => Mcp ? Folders : [];

    public string PathOf(string folder) => UserPath.Resolve(folder, WorkingFolder);

    public RagOptions ForFailover() => this with { Remove = [], Refit = false, IsFailover = true };

    public static RootCommand Command(string defaultDataFolder, Func<RagOptions, CancellationToken, Task<int>> run)
    {
        var root = new RootCommand("Ask your documents questions: retrieval-augmented generation on MiniMilvus, offline.");
        var defaults = new RagOptions { DataFolder = defaultDataFolder };
        var setters = new List<Func<RagOptions, ParseResult, RagOptions>>();
        Add<string?>("--ask", default, (o, v) => o with { Ask = v }, "Answer one question and exit.");
        Add<bool>("--mcp", default, (o, v) => o with { Mcp = v },
            "Serve MCP (search, list, read and status) on standard input and output.");
        Add<string[]>("--documents", default, (o, v) => o with { Documents = v ?? [] },
            "A folder or file to search: PDF, Word, Excel, PowerPoint, EPUB, Markdown, text, HTML, CSV, TSV, email, source code. May "
            + "be repeated; --mcp and --ask search only these. Default: the saved selection.");
        Add<string[]>("--remove", default, (o, v) => o with { Remove = v ?? [] },
            "Remove a folder's passages from the database; its files are not deleted. May be repeated.");
        Add<bool>("--eval", default, (o, v) => o with { Evaluate = v },
            "Print the answer accuracy on the repository's evaluation collections. Run it in a checkout.");
        Add<string?>("--eval-folder", default, (o, v) => o with { EvaluationFolder = v is null ? null : UserPath.ExpandHome(v) },
            "Evaluate on this folder instead of a checkout's collections. It, or each of its subfolders, has docs/ and questions.tsv "
            + "with the columns question, kind (answer, near or off), answer and article. A BEIR set (corpus.jsonl, queries.jsonl, "
            + "qrels/test.tsv) is scored by nDCG@10.");
        Add<bool>("--calibrate", default, (o, v) => o with { Calibrate = v },
            "Fit and print the weights, on a checkout's calibration collections and half of the articles of --eval-folder.");
        Add("--data", defaults.DataFolder, (o, v) => o with { DataFolder = DataFolderOf(v) },
            "Folder for uploaded files and the local server's data.");
        Add<string?>("--address", default, (o, v) => o with { Address = v },
            "HOST:PORT of a running server, or https://HOST:PORT; a login is taken from MILVUS_TOKEN. By default, the store's own "
            + "server is started.");
        Add("--server-port", defaults.ServerPort, (o, v) => o with { ServerPort = v },
            "Port of the store's own server. With 0, or if the port is in use, a free one is chosen.");
        Add("--port", PageServer.DefaultPort, (o, v) => o with { PagePort = v },
            "Port of the web page on 127.0.0.1; if it is in use, a free port is chosen.");
        Add<bool>("--no-page", default, (o, v) => o with { PagePort = v ? null : o.PagePort },
            "Chat in the terminal only, without the web page.");
        Add("--collection", defaults.Collection, (o, v) => o with { Collection = v }, "Alias under which the passages are kept.");
        Add<bool>("--refit", default, (o, v) => o with { Refit = v },
            "Embed everything again, and discard the vectors kept for other models.");
        Add("--passages", defaults.Passages, (o, v) => o with { Passages = Math.Clamp(v, 1, 200) },
            "The sentences of this many hits of the hybrid search, and of two fifths more, are reranked.");
        Add<double?>("--threshold", default, (o, v) => o with { Threshold = v },
            "Confidence (0 to 1, default 0.5) below which the best match is marked as unsure, or, if it is unrelated, replaced by \"I "
            + "don't know\". 0 always answers.", result => ParseNumber(result, most: 1));
        Add<Uri?>("--embeddings-url", default, (o, v) => o with { EmbeddingsUrl = v },
            "Base address of an OpenAI-compatible endpoint (…/v1) or of Ollama, for embeddings.", ParseAddress);
        Add("--embeddings-model", defaults.EmbeddingsModel, (o, v) => o with { EmbeddingsModel = v }, "Its model.");
        Add("--embeddings-batch", defaults.EmbeddingsBatch, (o, v) => o with { EmbeddingsBatch = v },
            "Texts per request to that endpoint; some servers accept only 10 or 32.", ParseCount);
        Add("--query-prefix", defaults.QueryPrefix, (o, v) => o with { QueryPrefix = v },
            "Text that this model expects before a question, such as \"query: \".");
        Add("--passage-prefix", defaults.PassagePrefix, (o, v) => o with { PassagePrefix = v },
            "The same before a passage. Changing it embeds everything again.");
        Add<Uri?>("--chat-url", default, (o, v) => o with { ChatUrl = v },
            "Base address of an OpenAI-compatible endpoint (…/v1) or of Ollama, whose model writes the answers. Keys come from "
            + "RAG_API_KEY.", ParseAddress);
        Add("--chat-model", defaults.ChatModel, (o, v) => o with { ChatModel = v }, "Its model.");
        Add("--chat-length", defaults.ChatLength, (o, v) => o with { ChatLength = v },
            "Characters after which a written answer is cut off.", ParseCount);
        Add("--chat-timeout", defaults.ChatTimeoutSeconds, (o, v) => o with { ChatTimeoutSeconds = v },
            "Seconds for which the language model may send nothing.", ParseCount);
        Add("--chat-context", defaults.ChatContext, (o, v) => o with { ChatContext = v },
            "Tokens in the language model's context, at least 2048. The prompt takes up to three quarters. This does not "
            + "resize the model's context; for Ollama, set OLLAMA_CONTEXT_LENGTH on its server.",
            result => ParseCount(result, least: 2_048));
        Add<double?>("--chat-temperature", default, (o, v) => o with { ChatTemperature = v },
            "Sampling temperature, from 0 to 2. By default none is sent, and Ollama then uses 1; 0.2 stays closer to the passages.",
            result => ParseNumber(result, most: 2));
        Add<bool>("--plain", default, (o, v) => o with { Plain = v }, "Plain text without colors, as when output is piped.");
        Add<bool>("--allow-other-accounts", default, (o, v) => o with { AllowOtherAccounts = v },
            "Let every account on this computer use the page, MCP over HTTP and the local server.");
        root.Validators.Add(result =>
        {
            var prefixes = result.GetValue<string>("--query-prefix") + result.GetValue<string>("--passage-prefix");
            if (result.GetResult("--embeddings-url") is null && prefixes.Length > 0)
            {
                result.AddError("--query-prefix and --passage-prefix need --embeddings-url; the built-in model takes no prefix.");
            }
        });
        root.SetAction((parsed, ct) => run(setters.Aggregate(defaults, (options, set) => set(options, parsed)), ct));
        return root;

        void Add<T>(string name, T? preset, Func<RagOptions, T, RagOptions> set, string description, Func<ArgumentResult, T>? parse = null)
        {
            var option = new Option<T>(name) { Description = description, CustomParser = parse };
            option.DefaultValueFactory = preset is null or bool ? option.DefaultValueFactory : _ => preset;
            root.Options.Add(option);
            setters.Add((options, parsed) => set(options, parsed.GetValue(option)!));
        }
    }

    /// <summary>Earlier releases created a folder named "~". A store in such a folder stays in use.</summary>
    private static string DataFolderOf(string path) => Directory.Exists(Path.Combine(path, "server")) ? path : UserPath.ExpandHome(path);

    private static double? ParseNumber(ArgumentResult result, int most)
    {
        var text = result.Tokens[0].Value;
        if (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) && value >= 0 && value <= most)
        {
            return value;
        }
        result.AddError($"{result.Argument.Name} must be a number from 0 to {most}, like 0.4; found \"{text}\".");
        return null;
    }

    private static int ParseCount(ArgumentResult result) => ParseCount(result, least: 1);

    private static int ParseCount(ArgumentResult result, int least)
    {
        var text = result.Tokens[0].Value;
        if (!int.TryParse(text, CultureInfo.InvariantCulture, out var size) || size < least || size > 1_000_000)
        {
            result.AddError($"{result.Argument.Name} must be a whole number from {least} to 1000000; found \"{text}\".");
        }
        return size;
    }

    private static Uri? ParseAddress(ArgumentResult result)
    {
        var text = result.Tokens[0].Value;
        if (Uri.TryCreate(text, UriKind.Absolute, out var address) && address.Scheme is "http" or "https")
        {
            return address;
        }
        result.AddError($"{result.Argument.Name} must be an address like http://127.0.0.1:11434/v1; found \"{text}\".");
        return null;
    }
}
