using System.Globalization;

namespace MiniMilvus.Benchmarks.Measuring;

/// <summary>Samples a process's resident memory without mapped files (Linux: RssAnon), for which the kernel keeps no peak.</summary>
internal sealed class AnonymousMemory : IDisposable
{
    private readonly string _status;
    private readonly Thread _sampler;
    private readonly ManualResetEventSlim _stop = new();
    private long _peak;

    public AnonymousMemory(int process)
    {
        _status = $"/proc/{process}/status";
        _peak = Read();
        _sampler = new Thread(Sample) { IsBackground = true };
        _sampler.Start();
    }

    public long Peak => Volatile.Read(ref _peak);

    public void Dispose()
    {
        _stop.Set();
        _sampler.Join();
        _stop.Dispose();
    }

    private void Sample()
    {
        while (!_stop.Wait(TimeSpan.FromMilliseconds(10)))
        {
            try
            {
                Volatile.Write(ref _peak, Math.Max(_peak, Read()));
            }
            catch (Exception e) when (e is IOException or InvalidOperationException)
            {
                return; // The process has exited, which its clients report.
            }
        }
    }

    private long Read() => 1024 * long.Parse(
        File.ReadLines(_status).First(line => line.StartsWith("RssAnon:", StringComparison.Ordinal))["RssAnon:".Length..^"kB".Length],
        CultureInfo.InvariantCulture);
}
