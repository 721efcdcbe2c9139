using System.Runtime.InteropServices;
using MiniMilvus.Arm;

// Runs the tests of the named classes or, with --part DIGIT, those whose id starts with that hexadecimal digit.
if (RuntimeInformation.ProcessArchitecture != Architecture.Arm64)
{
    Console.Error.WriteLine($"expected an Arm processor, found {RuntimeInformation.ProcessArchitecture}: see run.sh");
    return 2;
}

return TestRunner.Run(typeof(Program).Assembly.Location, test => args is ["--part", var digit]
    ? test.UniqueID.StartsWith(digit, StringComparison.Ordinal)
    : args.Contains(test.TestMethod.TestClass.Class.Name.Split('.')[^1]));
