using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Benchmarks.Peers;

namespace MiniMilvus.Benchmarks.IndexAlone;

/// <summary>
/// A native library behind a line protocol, compiled here with -O3 -march=native, as a child process that waits for its turn.
/// </summary>
internal sealed class NativePeer : IDisposable
{
    private static readonly string[] s_faiss =
        ["-ffast-math", "-fopenmp", "-Wl,--allow-multiple-definition", "-lfaiss", "-lopenblas"];

    private readonly Process _process;
    private readonly string _name;

    private NativePeer(string name, Process process) => (_name, _process) = (name, process);

    public string Name => _name;

    /// <summary>
    /// The graphs of others: hnswlib and faiss (Debian's libhnswlib-dev, libfaiss-dev and libopenblas-dev), and usearch (from npm).
    /// </summary>
    /// <param name="problem">Is told why one is left out: its compiler or library is missing.</param>
    public static async Task<IReadOnlyList<NativePeer>> GraphsAsync(IndexData data, int m, int efConstruction, Action<string> problem)
    {
        List<NativePeer> peers = [];
        Add(Start("hnswlib", [], data, [m, efConstruction], out var missing), missing);
        Add(Start("faiss-hnsw", s_faiss, data, [m, efConstruction], out missing), missing);
        try
        {
            string[] options = ["-ffast-math", "-I", await NpmPackage.FetchAsync("usearch", "2.25.3", "include")];
            Add(Start("usearch", options, data, [m, efConstruction], out missing), missing);
        }
        catch (Exception e) when (e is InvalidOperationException or TimeoutException or System.ComponentModel.Win32Exception)
        {
            problem($"usearch is left out: {e.Message}");
        }

        return peers;

        void Add(NativePeer? peer, string why)
        {
            if (peer is null)
            {
                problem($"a peer is left out: {why}");
            }
            else
            {
                peers.Add(peer);
            }
        }
    }

    private static NativePeer? Start(string name, string[] options, IndexData data, int[] parameters, out string problem)
    {
        var source = Path.Combine(AppContext.BaseDirectory, "IndexAlone", "native", name + ".cpp");
        var binary = Path.Combine(IndexData.Folder, name + "-peer");
        try
        {
            using var compiler = Process.Start(new ProcessStartInfo(
                "g++", ["-O3", "-march=native", "-std=c++17", "-o", binary, source, .. options]) { RedirectStandardError = true })!;
            problem = compiler.StandardError.ReadToEnd();
            compiler.WaitForExit();
            if (compiler.ExitCode != 0)
            {
                return null;
            }
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            problem = $"g++: {e.Message}";
            return null;
        }

        string[] arguments =
        [
            data.RowsPath, Text(data.Rows), Text(data.Floats), data.QueriesPath, Text(IndexData.Queries), data.TruthPath,
            Text(IndexData.TopK), .. parameters.Select(Text),
        ];
        return new NativePeer(
            name, Process.Start(new ProcessStartInfo(binary, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!);
    }

    public double Add(int from, int to) => Number(Ask($"add {from} {to}"), 0);

    public (double Seconds, double Recall) Search(int ef)
    {
        var answer = Ask($"search {ef}");
        return (Number(answer, 0), Number(answer, 1) / (IndexData.Queries * IndexData.TopK));
    }

    /// <summary>From here on only allowed rows are found; hnswlib alone.</summary>
    public void Allow(string allowedPath, string truthPath) => Ask($"allow {allowedPath} {truthPath}");

    public double MemoryBytes() => Number(Ask("memory"), 0);

    public void Dispose()
    {
        _process.StandardInput.Close();
        _process.WaitForExit();
        _process.Dispose();
    }

    private string[] Ask(string command)
    {
        _process.StandardInput.WriteLine(command);
        _process.StandardInput.Flush();
        return (_process.StandardOutput.ReadLine() ?? throw new InvalidOperationException($"{_name} ended at '{command}'")).Split(' ');
    }

    private static double Number(string[] answer, int index) => double.Parse(answer[index], CultureInfo.InvariantCulture);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
